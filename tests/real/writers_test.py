"""Three programs write to the real server at the same time."""

from concurrent.futures import ThreadPoolExecutor

from ledger import Ledger, unique
from programs import PATIENCE, Case, client, main, real_server


class Writers(Case):
    def setUp(self):
        # Shard 0 is open from the start. Any other could be opened by two programs at once, which loses data.
        self.server = self.use(real_server(shards=1))
        self.ledger = Ledger()

    def writers(self, **options):
        return [self.use(client(self.server, **options)) for _ in range(3)]

    def audit_load(self, successes, users, **options):
        with self.ledger.load(*self.writers(**options), users=users):
            self.ledger.await_successes(successes)
        return self.ledger.audit(self.server)

    def test_default(self):
        """with default options every report about a put, remove or update is true"""
        self.assertEqual(self.audit_load(1500, users=16), {})

    def test_ordered(self):
        """with ordered writes too"""
        self.assertEqual(self.audit_load(150, users=2, writes="ordered"), {})

    def test_unconfirmed(self):
        """without confirmation the same load loses writes"""
        self.assertIn("lost", self.audit_load(1500, users=16, writes="pipelined", confirm="never"))

    def test_bulk(self):
        """put_many stores all entries, and remove_many removes them"""
        writers = self.writers(seconds=30)
        for verb, stored in (("put_many", "500"), ("remove_many", "0")):
            calls = [writer.start(verb, f"{n}/", 500) for n, writer in enumerate(writers)]
            self.assertEqual([call.result(PATIENCE) for call in calls], [("ok", "500")] * 3)
            self.assertEqual([writers[0].call("count_stored", f"{n}/", 5000) for n in range(3)], [("ok", stored)] * 3)

    def test_combined_burst(self):
        """a thousand combined updates of one key are applied once each, in order"""
        writer = self.use(client(self.server))
        self.expect(writer.call("put", "busy", ","), "ok")
        calls = [writer.start("append", "busy", f"{n},") for n in range(1000)]
        self.assertEqual({call.result(PATIENCE) for call in calls}, {("ok", "")})
        self.assertEqual(writer.call("get", "busy").text.strip(",").split(","), [str(n) for n in range(1000)])

    def check_shared_key(self, updates_in_a_write):
        """The server's comparison is not atomic, so an update can overwrite a confirmed one. It must then say so."""
        found = self.ledger.audit(self.server)
        reported = sum(outcome.verdict == "unknown" for outcome in self.ledger.outcomes)
        self.assertLessEqual(found.pop("lost", 0), reported * updates_in_a_write)
        self.assertEqual(found, {})

    def test_combined_writers(self):
        """no combined update of a shared key is lost unnoticed, applied twice or denied"""
        def update(writer):
            return [self.ledger.write(writer, "append", "shared", unique()).verdict for _ in range(10)].count("ok")

        with ThreadPoolExecutor(30) as pool:
            succeeded = sum(pool.map(update, self.writers() * 10))
        self.check_shared_key(updates_in_a_write=10)
        self.assertGreater(succeeded, 150)

    def test_one_key(self):
        """no update of a shared key is lost unnoticed, applied twice or denied"""
        def update(writer):
            return [self.ledger.write(writer, "append", "shared", unique()).verdict for _ in range(30)].count("ok")

        with ThreadPoolExecutor(3) as pool:
            succeeded = sum(pool.map(update, self.writers()))
        self.check_shared_key(updates_in_a_write=1)
        self.assertGreater(succeeded, 45)


if __name__ == "__main__":
    main()
