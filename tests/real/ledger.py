"""Records what clients report about their writes, and compares it with what the server has stored."""

import contextlib
import threading
import uuid
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from programs import client, wait_until


def unique():
    return uuid.uuid4().hex[:12]


def contradiction(verdict, times_applied):
    if times_applied > 1:
        return "applied twice"
    return {("ok", 0): "lost", ("failed", 1): "applied, but reported as not applied"}.get((verdict, times_applied))


class Ledger:
    """Each write concerns a word of its own, so the final values show how often it was applied. Any thread."""

    def __init__(self):
        self.writes = {}  # (key, word): the last write's (verb, verdict)
        self.outcomes = []  # of all operations

    def _call(self, caller, *words):
        outcome = caller.call(*words)
        self.outcomes.append(outcome)
        return outcome

    def write(self, caller, verb, key, word):
        """A put needs a new key, and a remove the key and word of a put that succeeded."""
        outcome = self._call(caller, verb, key, word + ",")
        self.writes[key, word] = verb, outcome.verdict
        return outcome

    def errors(self):
        return [outcome.text for outcome in self.outcomes if outcome.verdict != "ok"]

    def contradictions(self, read):
        """Counts them by kind. `read(key)` returns the stored value."""
        stored = {key: read(key).split(",") for key in {key for key, _ in self.writes}}
        found = Counter()
        for (key, word), (verb, verdict) in self.writes.items():
            copies = stored[key].count(word)
            if kind := contradiction(verdict, 1 - copies if verb == "remove" else copies):
                found[kind] += 1
        return dict(found)

    def audit(self, server):
        """The contradictions that a new client finds, which connects to the server directly."""
        assert self.writes, "nothing was written"
        with client(server, seconds=30) as reader:
            def read(key):
                outcome = reader.call("get", key)
                assert outcome.verdict == "ok", outcome.text
                return outcome.text

            found = self.contradictions(read)
        print(f"writes: {dict(Counter(verdict for _, verdict in self.writes.values()))}; contradictions: {found}")
        return found

    def await_successes(self, count):
        """Returns when that many more operations have succeeded."""
        first = len(self.outcomes)
        wait_until(lambda: sum(each.verdict == "ok" for each in self.outcomes[first:]) >= count, f"{count} successes")

    @contextlib.contextmanager
    def load(self, *callers, users=6):
        """Each user of each caller updates, reads, puts and removes keys of its own until the block ends."""
        ended = threading.Event()

        def work(caller):
            own = unique()
            while not ended.wait(0.01):
                self.write(caller, "append", own, unique())
                self._call(caller, "get", own)
                self.write(caller, "put", unique(), "kept")
                if self.write(caller, "put", key := unique(), "removed").verdict == "ok":
                    self.write(caller, "remove", key, "removed")

        with ThreadPoolExecutor(len(callers) * users) as pool:
            running = [pool.submit(work, caller) for caller in callers * users]
            try:
                yield
            finally:
                ended.set()
            for each in running:
                each.result()
