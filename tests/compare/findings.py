"""What is worse than in a release, the exceptions, and the table of both."""

import re
from collections import Counter, defaultdict
from dataclasses import dataclass
from pathlib import Path

EXCEPTIONS = Path(__file__).with_name("exceptions.txt")


@dataclass(frozen=True)
class Finding:
    part: str
    subject: str
    detail: str

    def __str__(self) -> str:
        return f"{self.part}: {self.subject}: {self.detail}"


def reason_for(finding: Finding) -> str | None:
    """Why this difference from the release is intended, if exceptions.txt says so."""
    for paragraph in EXCEPTIONS.read_text(encoding="utf-8").split("\n\n")[1:]:
        reason, *patterns = paragraph.strip().splitlines()
        if any(re.match(pattern.strip(), str(finding)) for pattern in patterns):
            return reason
    return None


def report(found: list[Finding], log: Path) -> int:
    """Prints the exceptions that apply and a table of the other findings, whose number it returns."""
    reasons = [reason_for(finding) for finding in found]
    log.write_text("".join(f"{'excepted' if reason else 'worse'}: {finding}\n" for finding, reason in zip(found, reasons)))
    for text, count in Counter(filter(None, reasons)).items():
        print(f"excepted ({count}): {text}")

    groups = defaultdict(list)
    for finding, reason in zip(found, reasons):
        if reason is None:
            groups[finding.part, finding.subject].append(finding.detail)
    if groups:
        rows = [(part, subject, str(len(details)), min(details, key=len)) for (part, subject), details in sorted(groups.items())]
        width = max(len(subject) for _, subject in groups)
        print()
        for part, subject, cases, example in [("part", "what is worse", "cases", "example"), *rows]:
            print(f"{part:8}  {subject:{width}}  {cases:>5}  {example[:200]}")
        print()
    return reasons.count(None)
