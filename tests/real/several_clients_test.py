"""Several clients share a real server that runs without the start script."""

import signal
import subprocess
import time

from ledger import Ledger
from programs import KEY_OF_SHARD_1, NORIKV, PATIENCE, Case, client, environment, killed_server, main, real_server, wait_until

LOCK = "norikv-client/lock/1423588"


def plain_client(server, **options):
    return client(server, url=f"norikv://{server.address}", **options)


def get(server, key, *options):
    """Runs `norikv get` with a plain URL. A missing key gives an empty text."""
    command = [NORIKV, "get", key, "--url", f"norikv://{server.address}", *options]
    return subprocess.run(command, env=environment(), stdout=subprocess.PIPE, text=True, check=False, timeout=PATIENCE).stdout


class Openings(Case):
    def test_first_start(self):
        """clients that begin together on a new server open each shard once, and every report is true"""
        server, ledger = self.use(real_server()), Ledger()
        callers = [self.use(plain_client(server, transport=transport)) for transport in ["grpc", "h2"] * 2]
        with ledger.load(*callers):
            ledger.await_successes(300)
        self.assertEqual(server.openings(), {1: 1, 2: 1, 3: 1})
        self.assertEqual(ledger.audit(server), {})

    def test_short_programs(self):
        """each run of the command leaves the lock free, and none writes it once all shards are open and counted"""
        server = self.use(real_server(shards=2))
        get(server, KEY_OF_SHARD_1)
        self.assertIn("state=free", get(server, LOCK))
        time.sleep(2)  # until a view lists the shard
        get(server, KEY_OF_SHARD_1)
        recorded = get(server, LOCK)
        self.assertRegex(recorded, "state=free.*;shards=2;")
        get(server, KEY_OF_SHARD_1)
        self.assertEqual(get(server, LOCK), recorded)

    def test_slow_opening(self):
        """the holder keeps the lock for longer than its lease, and the other client then finds the shard open"""
        server = self.use(killed_server())
        holder, other = (self.use(client(server, seconds=PATIENCE)) for _ in range(2))
        with server.slow_opening(1):
            reads = [holder.start("get", KEY_OF_SHARD_1)]
            wait_until(server.openings, "an opening begins")
            reads.append(other.start("get", KEY_OF_SHARD_1))
            time.sleep(5)
        self.assertEqual([read.result(PATIENCE) for read in reads], [("ok", "kept")] * 2)
        self.assertEqual(server.openings(), {1: 1})

    def test_lost_holder(self):
        """a new client with the default timeout gets past a holder that was killed or frozen"""
        for number in (signal.SIGKILL, signal.SIGSTOP):
            with self.subTest(number.name), killed_server() as server:
                holder = plain_client(server)
                try:
                    with server.slow_opening(1):
                        holder.start("get", KEY_OF_SHARD_1)
                        wait_until(server.openings, "an opening begins")
                        holder.process.send_signal(number)
                    self.assertIn("state=held", get(server, LOCK))
                    self.assertEqual(get(server, KEY_OF_SHARD_1), "kept")
                finally:
                    with holder.process:
                        holder.process.kill()


class IdenticalValues(Case):
    def test_counter(self):
        """new clients that store the same bytes 20 ms apart count every success, also after a restart"""
        server = self.use(killed_server())
        verdicts = []
        for _ in range(6):
            with client(server) as first, client(server) as second:
                for caller in (first, second):
                    self.expect(caller.call("get", KEY_OF_SHARD_1), "ok")
                earlier = first.start("append", KEY_OF_SHARD_1, "+")
                time.sleep(0.02)
                verdicts += [second.call("append", KEY_OF_SHARD_1, "+").verdict, earlier.result(PATIENCE).verdict]
        counted = get(server, KEY_OF_SHARD_1).count("+")
        self.assertGreaterEqual(verdicts.count("ok"), 6)
        self.assertIn(counted, range(verdicts.count("ok"), len(verdicts) - verdicts.count("failed") + 1), verdicts)


if __name__ == "__main__":
    main()
