#!/usr/bin/env python3
"""Tests the command `norikv` under network faults. Needs root, because it creates network and mount namespaces.

    tests/transport/network_faults.py build/src/cli/norikv [CASE]

Each case prints the longest time that an operation took, per transport.
"""

import contextlib
import ctypes
import json
import os
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support"))
import report  # noqa: E402

SERVER = 7447
TRANSPORTS = ("grpc", "h2")
NAME = "kv.example"
SO_ATTACH_FILTER = 26


class Relay:
    """Forwards TCP connections to the server. `forget` black-holes the open ones without closing them. The next
    `leads_nowhere` connections are accepted but not forwarded, as by a load balancer with a dead backend."""

    def __init__(self, address, port):
        self.connections = 0
        self.leads_nowhere = 0
        self.open = []
        self.forgotten = set()
        self.ended = set()
        self.listener = socket.create_server((address, port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection(("127.0.0.1", SERVER))
                self.connections += 1
                pair = (client, server)
                self.open.append(pair)
                if self.leads_nowhere > 0:
                    self.leads_nowhere -= 1
                    continue
                for source, target in (pair, pair[::-1]):
                    threading.Thread(target=self.carry, args=(pair, source, target), daemon=True).start()

    def carry(self, pair, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if pair in self.forgotten:
                    return
                target.sendall(data)
        if pair not in self.forgotten:
            self.ended.add(pair)
            for end in pair:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)

    def forget(self):
        self.forgotten.update(self.open)

    def still_open(self) -> list[tuple[socket.socket, socket.socket]]:
        return [pair for pair in self.open if pair not in self.ended]

    def vanish(self):
        """Simulates a dead machine: the sockets drop every packet, so that nothing is acknowledged or refused."""
        self.forget()
        drop_all = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))  # BPF: return 0
        for end in (self.listener, *(client for client, _ in self.open)):
            end.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(drop_all)))

    def cut(self):
        for pair in self.open:
            for end in pair:
                with contextlib.suppress(OSError):
                    end.shutdown(socket.SHUT_RDWR)

    def end(self):
        """Simulates an orderly shutdown: closes the connections, and refuses new ones."""
        with contextlib.suppress(OSError):
            self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.cut()


class NameServer:
    """Answers A queries with `addresses` and AAAA queries with none. Can ignore AAAA queries, or all queries."""

    def __init__(self):
        self.addresses = ["127.0.0.1"]
        self.silent = self.silent_about_ipv6 = False
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            query, peer = self.socket.recvfrom(512)
            end = query.index(b"\0", 12) + 5
            (kind,) = struct.unpack("!H", query[end - 4 : end - 2])
            if self.silent or (kind == 28 and self.silent_about_ipv6):
                continue
            found = self.addresses if kind == 1 else []
            answer = b"".join(b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 1, 4) + socket.inet_aton(address) for address in found)
            self.socket.sendto(query[:2] + b"\x81\x80" + struct.pack("!HHHH", 1, len(found), 0, 0) + query[12:end] + answer, peer)


class NetworkFaults(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.names = NameServer()

    def setUp(self):
        self.server = subprocess.Popen([NORIKV, "serve", "--shards", "4", "--port", str(SERVER)], stdout=subprocess.PIPE, text=True)
        self.addCleanup(self.stop_server)
        self.assertIn("listening", self.server.stdout.readline())

    def stop_server(self):
        self.server.send_signal(signal.SIGCONT)
        self.server.terminate()
        self.server.wait()
        self.server.stdout.close()

    def relay(self, address, port):
        relay = Relay(address, port)
        self.addCleanup(relay.end)
        return relay

    def client(self, transport, nodes, seconds, *more, op="get", network=()):
        """Five operations per second, one at a time."""
        command = [*network, NORIKV, "bench", "--json", "--op", op, "--keys", "1", "--in-flight", "1", "--rate", "5", "--shards", "4"]
        command += ["--transport", transport, "--nodes", nodes, "--time", f"{seconds}s", *more]
        client = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(client.kill)
        return client

    def longest_gaps(self, what, clients):
        gaps = {}
        for transport, client in clients.items():
            output, errors = client.communicate(timeout=60)
            self.assertEqual(client.returncode, 0, output + errors)
            result = json.loads(output)
            self.assertEqual(result["failed"], 0, output)
            gaps[transport] = result["max_us"] / 1e6
        print(f"\n{what}: " + ", ".join(f"{transport} {gap:.2f} s" for transport, gap in gaps.items()), flush=True)
        return gaps

    def test_forgotten_connection(self):
        """A connection that the network forgets is replaced: no operation takes three seconds"""
        self.forget_connections("forgotten connection", leads_nowhere=0)

    def test_silent_balancer(self):
        """Nor does one take longer if the first new connection leads nowhere"""
        self.forget_connections("forgotten connection, and the next one leads nowhere", leads_nowhere=1)

    def forget_connections(self, what, leads_nowhere):
        relays = {transport: self.relay("127.0.0.1", port) for port, transport in enumerate(TRANSPORTS, 7001)}
        clients = {transport: self.client(transport, f"127.0.0.1:{port}", 7) for port, transport in enumerate(TRANSPORTS, 7001)}
        time.sleep(2)
        for relay in relays.values():
            self.assertGreater(relay.connections, 0)
            relay.leads_nowhere = leads_nowhere
            relay.forget()
        gaps = self.longest_gaps(what, clients)
        for transport in TRANSPORTS:
            self.assertGreater(gaps[transport], 0.5, "nothing was forgotten")
            self.assertLess(gaps[transport], 3)
            self.assertLessEqual(relays[transport].connections, 3 + leads_nowhere)

    def test_name_that_moves(self):
        """A name whose address moves is reached again within three seconds"""
        self.names.addresses = ["127.0.0.2"]
        old = self.relay("127.0.0.2", 7000)
        clients = {transport: self.client(transport, f"{NAME}:7000", 8, "--timeout", "10s") for transport in TRANSPORTS}
        time.sleep(2)
        self.assertGreater(old.connections, 0)
        old.end()
        time.sleep(1)
        self.names.addresses = ["127.0.0.3"]
        new = self.relay("127.0.0.3", 7000)
        gaps = self.longest_gaps("name that moves after a second", clients)
        self.assertGreater(new.connections, 0)
        for transport in TRANSPORTS:
            self.assertLess(gaps[transport], 1 + 3)

    def test_name_that_returns(self):
        """A name that had no address for a while is reached within three seconds, also by a client that never found it"""
        absence = 11  # gRPC by itself asks again after about 9 and 16 s
        self.names.addresses = ["127.0.0.2"]
        old = self.relay("127.0.0.2", 7000)
        clients = {transport: self.client(transport, f"{NAME}:7000", absence + 6, "--timeout", "20s") for transport in TRANSPORTS}
        time.sleep(2)
        self.names.addresses = []
        old.end()
        late = [self.client(transport, f"{NAME}:7001", 1, "--timeout", "20s") for transport in TRANSPORTS]
        time.sleep(absence)
        self.relay("127.0.0.3", 7000)
        for_late = self.relay("127.0.0.3", 7001)
        self.names.addresses = ["127.0.0.3"]
        time.sleep(3)
        self.assertEqual(for_late.connections, len(late))
        for client in late:
            client.communicate(timeout=60)
        for gap in self.longest_gaps(f"name without an address for {absence} s", clients).values():
            self.assertLess(gap, absence + 3)

    def test_lost_machine(self):
        """If the machine at the first address of a name is lost, the second one takes over within three seconds"""
        self.names.addresses = ["127.0.0.4", "127.0.0.5"]
        first, second = (self.relay(address, 7000) for address in self.names.addresses)
        clients = {transport: self.client(transport, f"{NAME}:7000", 7) for transport in TRANSPORTS}
        time.sleep(2)
        self.assertEqual((len(first.still_open()), second.connections), (len(TRANSPORTS), 0))
        first.vanish()
        for gap in self.longest_gaps("lost machine at the first of two addresses", clients).values():
            self.assertLess(gap, 3)

    def test_silent_about_ipv6(self):
        """A name server that is silent about IPv6 hides no node, within the usual time-out"""
        self.names.addresses = ["127.0.0.1"]
        self.names.silent_about_ipv6 = True
        self.addCleanup(setattr, self.names, "silent_about_ipv6", False)
        for transport in TRANSPORTS:
            start = time.monotonic()
            client = self.client(transport, f"{NAME}:{SERVER}", 1)
            output, errors = client.communicate(timeout=60)
            self.assertEqual(client.returncode, 0, output + errors)
            self.assertGreater(json.loads(output)["operations"], 0, output)
            print(f"\nname server that is silent about IPv6: {transport} {time.monotonic() - start - 1:.2f} s", flush=True)

    def test_silent_name_server(self):
        """A node whose connection ends while the name server is silent is reached again at its last address"""
        self.names.addresses = ["127.0.0.1"]
        relay = self.relay("127.0.0.1", 7000)
        clients = {transport: self.client(transport, f"{NAME}:7000", 5) for transport in TRANSPORTS}
        time.sleep(2)
        self.names.silent = True
        self.addCleanup(setattr, self.names, "silent", False)
        before = relay.connections
        self.assertGreater(before, 0)
        relay.cut()
        gaps = self.longest_gaps("connection that ends while the name server is silent", clients)
        self.assertGreater(relay.connections, before)
        for transport in TRANSPORTS:
            self.assertLess(gaps[transport], 3)

    def test_restart_without_name_server(self):
        """A node that refuses connections for a while is reached at its last address if the name server is silent"""
        self.names.addresses = ["127.0.0.1"]
        relay = self.relay("127.0.0.1", 7000)
        clients = {transport: self.client(transport, f"{NAME}:7000", 8, "--timeout", "10s") for transport in TRANSPORTS}
        time.sleep(2)
        self.names.silent = True
        self.addCleanup(setattr, self.names, "silent", False)
        relay.end()
        time.sleep(2)
        self.relay("127.0.0.1", 7000)
        for gap in self.longest_gaps("restart of 2 s while the name server is silent", clients).values():
            self.assertLess(gap, 2 + 4)

    def test_outage(self):
        """A node is reached again within two seconds of an outage in which nothing arrived, and no connection was reset"""
        outage = 7.2
        other = subprocess.Popen(["unshare", "--net", "sleep", "60"])
        self.addCleanup(other.wait)
        self.addCleanup(other.kill)
        network = ["nsenter", "--target", str(other.pid), "--net"]
        own = Path("/proc/self/ns/net").readlink()
        while Path(f"/proc/{other.pid}/ns/net").readlink() == own:
            time.sleep(0.01)

        def ip(command, *prefix):
            return subprocess.run([*prefix, "ip", *command.split()], check=True, capture_output=True, text=True).stdout

        def address(*prefix):
            return ip("-brief link show type veth", *prefix).split()[2]

        ip(f"link add outage type veth peer name outage netns {other.pid}")
        for number, prefix in enumerate(([], network), 1):
            ip(f"address add 10.7.0.{number}/24 dev outage", *prefix)
            ip("link set outage up", *prefix)
        addresses = [address(), address(*network)]

        def send_to(first, second):
            ip(f"neigh replace 10.7.0.2 lladdr {second} nud permanent dev outage")
            ip(f"neigh replace 10.7.0.1 lladdr {first} nud permanent dev outage", *network)

        send_to(*addresses)
        self.relay("10.7.0.1", 7000)
        # Several clients, because it is random whether the node's or the client's kernel retransmits first.
        clients = {
            f"{transport} {number}": self.client(transport, "10.7.0.1:7000", 12, "--timeout", "20s", network=network)
            for transport in TRANSPORTS
            for number in range(1, 7)
        }
        time.sleep(2)
        send_to("02:00:00:00:00:01", "02:00:00:00:00:02")  # unused MAC addresses
        time.sleep(outage)
        send_to(*addresses)
        for gap in self.longest_gaps(f"outage of {outage} s", clients).values():
            self.assertGreater(gap, outage - 1)
            self.assertLess(gap, outage + 2)

    def test_frozen_server(self):
        """A server that is frozen for ten seconds keeps its connection, and loses no write"""
        relays = {transport: self.relay("127.0.0.1", port) for port, transport in enumerate(TRANSPORTS, 7001)}
        clients = {
            transport: self.client(transport, f"127.0.0.1:{port}", 14, "--timeout", "20s", op="put")
            for port, transport in enumerate(TRANSPORTS, 7001)
        }
        time.sleep(2)
        before = {transport: relay.connections for transport, relay in relays.items()}
        in_use = {transport: relay.still_open() for transport, relay in relays.items()}
        self.server.send_signal(signal.SIGSTOP)
        time.sleep(10)
        self.server.send_signal(signal.SIGCONT)
        time.sleep(1)
        for transport, relay in relays.items():
            self.assertEqual(len(in_use[transport]), 1)
            self.assertEqual(relay.still_open(), in_use[transport], "only the former connection is open")
        self.longest_gaps("server frozen for 10 s", clients)
        for transport, relay in relays.items():
            print(f"new connections over {transport}: {relay.connections - before[transport]}", flush=True)
            # A load balancer may be at fault, so a second one is tried.
            self.assertLessEqual(relay.connections - before[transport], 2)


if __name__ == "__main__":
    NORIKV = str(Path(sys.argv.pop(1)).resolve())
    alone = "NORIKV_TEST_NETWORK"  # set in the namespaces
    if alone not in os.environ:
        unshare = ["unshare", "--net", "--mount"]
        if subprocess.run([*unshare, "true"], check=False, capture_output=True).returncode == 0:
            os.environ[alone] = "1"
            os.execvp(unshare[0], [*unshare, sys.executable, __file__, NORIKV, *sys.argv[1:]])
        NetworkFaults.setUpClass = classmethod(lambda cls: None)
        NetworkFaults.setUp = lambda self: self.skipTest("needs root, for a network of its own")
    else:
        with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
            file.write("nameserver 127.0.0.1\n")
            file.flush()
            subprocess.run(["mount", "--bind", file.name, "/etc/resolv.conf"], check=True)
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        for variable in ("NORIKV_NODES", "NORIKV_SHARDS", "NORIKV_TOKEN"):
            os.environ.pop(variable, None)
    report.main()
