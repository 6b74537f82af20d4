"""deploy/norikv-start with stand-ins for its three programs: the order of starts and signals, and its refusals."""

import os
import shutil
import signal
import socket
import time
import unittest

from start_script import REFUSED, UNPRIVILEGED, WithStandIns, write

from programs import endpoint, listens, main, wait_until

PROXY_STOPS = ["proxy gets SIGTERM", "proxy ends"]
SERVER_STOPS = ["server gets SIGINT", "server ends"]
DAMAGE = r"50 ms.*earlier values.*norikv verify"


class Script(WithStandIns):
    def test_order(self):
        """the proxy starts after `norikv warm`, which gets the private address and none of the user's settings"""
        (self.folder / "hold-warm").touch()
        self.script.launch(NORIKV_TOKEN_FILE="token")
        self.await_event("warm starts")
        time.sleep(0.3)  # time for a proxy that starts too early
        (self.folder / "hold-warm").unlink()
        self.await_event("proxy starts")
        self.assertLess(self.events().index("warm ends"), self.events().index("proxy starts"))
        arguments = (self.folder / "warm.arguments").read_text()
        self.assertIn(f"warm --nodes {self.script.private_address} --shards 4", arguments)
        self.assertNotIn("NORIKV_", arguments)
        self.assertIn(f"http_addr: {self.script.http_address}\n", (self.script.data / "server.yaml").read_text())

    def test_stop(self):
        """a signal to the script's process group, also a repeated one, stops the proxy and then the server with SIGINT"""
        for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
            with self.subTest(number.name):
                self.start()
                os.killpg(self.script.process.pid, number)
                self.await_event("proxy gets SIGTERM")
                self.script.process.send_signal(number)
                self.assertEqual(self.script.wait(), 0)
                self.assertEqual(self.events(), PROXY_STOPS + SERVER_STOPS)
                self.assertNotIn("WARNING", self.script.log())

    def test_stop_while_starting(self):
        """a server that has no signal handler yet is stopped cleanly as soon as it has one"""
        for role in ("server", "warm"):
            (self.folder / f"hold-{role}").touch()
        self.script.launch()
        self.await_event("server starts")
        self.await_event("warm starts")
        self.script.process.terminate()
        self.await_event("warm ends")
        time.sleep(0.3)  # time for the first SIGINT
        (self.folder / "hold-server").unlink()
        self.assertEqual(self.script.wait(), 0)
        self.assertEqual(self.events()[2:], ["warm gets SIGTERM", "warm ends", *SERVER_STOPS])

    def test_stop_during_opening(self):
        """`norikv warm` gets one signal, and the server gets none until the openings have finished"""
        for name in ("hold-warm", "opening"):
            (self.folder / name).touch()
        self.script.launch()
        self.await_event("server starts")
        self.await_event("warm starts")
        self.script.process.terminate()
        self.await_event("warm gets SIGTERM")
        self.script.process.terminate()
        time.sleep(0.5)  # time for further signals
        (self.folder / "opening").unlink()
        self.assertEqual(self.script.wait(), 0)
        self.assertEqual(self.events()[2:], ["warm gets SIGTERM", "warm ends", *SERVER_STOPS])

    def test_server_dies(self):
        """if the server dies the proxy is stopped, and this run and the next say what that means for the data"""
        self.start()
        self.shard(0, write(b"key"))
        os.kill(self.script.child("server.yaml"), signal.SIGKILL)
        self.assertEqual((self.script.wait(), self.events()), (1, PROXY_STOPS))
        self.assertRegex(self.script.log(), "WARNING: .*" + DAMAGE)
        (self.folder / "events").write_text("")
        self.refused(DAMAGE, status=REFUSED)

    def test_server_dies_at_stop(self) -> None:
        """a server that dies just as the script gets its signal has not stopped cleanly; with `wait -n` the script can hang"""
        self.start()
        server = self.script.child("server.yaml")
        os.setpriority(os.PRIO_PROCESS, self.script.process.pid, 19)  # so that both events tend to arrive before it runs
        os.kill(server, signal.SIGKILL)
        self.stop(1)
        self.assertIn("status 137", self.script.log())

    def test_no_data(self):
        """a server that fails before it has stored anything causes no warning about data"""
        for name in ("fail-server", "hold-warm"):
            (self.folder / name).touch()
        for _ in range(2):
            self.script.launch()
            self.assertEqual(self.script.wait(), 1)
            self.assertNotIn("WARNING", self.script.log())

    def test_proxy_dies(self):
        """if the proxy dies the server is stopped cleanly, and the script fails"""
        self.start()
        os.kill(self.script.child("haproxy.cfg"), signal.SIGKILL)
        self.assertEqual((self.script.wait(), self.events()), (1, SERVER_STOPS))
        self.assertNotIn("WARNING", self.script.log())

    def test_script_dies(self):
        """if the script is killed the proxy ends, and the server gets SIGINT"""
        self.start()
        self.script.process.kill()
        wait_until(lambda: sorted(self.events()) == sorted(PROXY_STOPS + SERVER_STOPS), "both end")

    def test_failed_start(self):
        """if the server, `norikv warm` or the proxy fails at the start, the others are stopped and nothing is ready"""
        for role, reason in [("warm", "could not be opened"), ("proxy", "the proxy has ended"), ("server", "during its start")]:
            with self.subTest(role):
                (self.folder / f"fail-{role}").touch()
                if role == "server":
                    (self.folder / "hold-warm").touch()
                self.script.launch()
                self.assertEqual(self.script.wait(), 1)
                self.assertIn(reason, self.script.log())
                self.assertNotIn("ready", self.script.log())
                self.assertFalse(listens(self.script.private_address))
                (self.folder / f"fail-{role}").unlink()

    @unittest.skipUnless(shutil.which("systemd-notify"), "there is no systemd-notify")
    def test_notification(self):
        """systemd is told of readiness when the proxy listens"""
        manager = self.use(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        manager.bind(str(self.folder / "notify"))
        manager.settimeout(60)
        self.script.launch(NOTIFY_SOCKET=self.folder / "notify")
        self.assertEqual(manager.recv(100), b"READY=1")
        self.assertTrue(listens(self.script.address))
        manager.recv(100)  # systemd-notify waits until its second message has been read

    def test_settings(self):
        """wrong settings start nothing, and the message names them"""
        self.refused("set NORIKV_LISTEN", status=REFUSED, NORIKV_LISTEN="")
        self.refused("set NORIKV_LISTEN", status=REFUSED, NORIKV_LISTEN="7447")
        self.refused("set NORIKV_SHARDS", status=REFUSED, NORIKV_SHARDS="0")
        self.refused("no-server is missing", NORIKV_SERVER=self.folder / "no-server")
        self.refused("must differ", status=REFUSED, NORIKV_LISTEN=self.script.private_address)
        self.refused("must differ", status=REFUSED, NORIKV_PRIVATE_PORT=endpoint(self.script.http_address)[1])
        self.refused("set NORIKV_LISTEN", status=REFUSED, NORIKV_LISTEN="127.0.0.1:65536")
        self.refused("set NORIKV_PRIVATE_PORT", status=REFUSED, NORIKV_PRIVATE_PORT="grpc")
        self.refused("set NORIKV_PRIVATE_HTTP_PORT", status=REFUSED, NORIKV_PRIVATE_HTTP_PORT="8080x")
        self.refused("line break", status=REFUSED, NORIKV_DATA_DIR=self.folder / "two\nlines")
        self.refused("set NORIKV_DAMAGED_DATA", status=REFUSED, NORIKV_DAMAGED_DATA="yes")
        (self.folder / "fail-check").touch()
        self.refused("HAProxy refuses")

    def test_private_working_folder(self):
        """the script leaves a working folder that it can't enter, unless that would change which data folder is meant"""
        home = self.folder / "home"
        home.mkdir()
        in_private_folder = ["sh", "-c", 'chmod 700 "$0" && cd "$0" && chmod 0 . && exec "$@"', home, *UNPRIVILEGED]
        self.refused("must be an absolute path", *in_private_folder, NORIKV_DATA_DIR="data")
        self.start(*in_private_folder)
        self.assertEqual(os.readlink(f"/proc/{self.script.child('haproxy.cfg')}/cwd"), "/")

    def test_relative_path(self):
        """a relative data folder is found from the working folder"""
        self.start("env", "--chdir", self.folder, NORIKV_DATA_DIR="data")
        self.assertTrue((self.folder / "data" / "lsm").is_dir())

    def test_addresses_in_use(self):
        """nothing starts while another program has one of the three addresses"""
        for address in (self.script.address, self.script.private_address, self.script.http_address):
            with socket.create_server(endpoint(address)):
                self.refused(f"{address} is in use")

    def test_data(self):
        """a data folder is refused to a second server, and with another number of shards"""
        self.start()
        first = self.script.process
        self.refused("in use by another server")
        first.terminate()
        first.wait(60)
        (self.folder / "events").write_text("")
        self.refused("total_shards: 4; with NORIKV_SHARDS=8", status=REFUSED, NORIKV_SHARDS=8)


if __name__ == "__main__":
    signal.signal(signal.SIGHUP, signal.SIG_DFL)  # under nohup the script would inherit an ignored signal, which it can't trap
    main()
