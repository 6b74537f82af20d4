"""The ledger notices each way in which a report can be wrong."""

from types import SimpleNamespace

from ledger import Ledger
from programs import Case, Outcome, main


def judged(verb, verdict, stored):
    ledger = Ledger()
    ledger.write(SimpleNamespace(call=lambda *_: Outcome(verdict, "")), verb, "key", "word")
    return list(ledger.contradictions({"key": stored}.get))


class Judging(Case):
    def test_wrong(self):
        """lost, doubled and denied writes are contradictions"""
        self.assertEqual(judged("append", "ok", "words,"), ["lost"])
        self.assertEqual(judged("remove", "ok", "word,"), ["lost"])
        self.assertEqual(judged("append", "unknown", "word,other,word,"), ["applied twice"])
        self.assertEqual(judged("put", "failed", "word,"), ["applied, but reported as not applied"])
        self.assertEqual(judged("remove", "failed", ""), ["applied, but reported as not applied"])

    def test_right(self):
        """true reports are none, and an unknown outcome permits both results"""
        for case in [("put", "ok", "word,"), ("put", "failed", ""), ("remove", "ok", ""), ("remove", "failed", "word,"),
                     ("append", "unknown", "other,"), ("append", "unknown", "other,word,")]:
            self.assertEqual(judged(*case), [], case)


if __name__ == "__main__":
    main()
