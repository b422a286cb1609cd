"""Reads the table of deliberate differences in DIFFERENCES.md, and decides whether it covers a difference."""
import re
from pathlib import Path

from compare import NOTHING

PAGE = Path(__file__).with_name("DIFFERENCES.md")


class Pattern:
    """A code span of the table, in which "…" stands for any text."""

    def __init__(self, text, rest=""):
        self.text, self.is_used = text, False
        self.expression = re.compile(".*".join(map(re.escape, text.split("…"))) + rest, re.DOTALL)


class Table:
    def __init__(self):
        section = PAGE.read_text(encoding="utf-8")
        rows = [line.split("|")[1:-1] for line in section.splitlines() if line.startswith("|")][2:]

        # A request also stands for those that add a query, a header, a body or a circumstance to it.
        self.entries = [
            (patterns(requests, "([? ].*)?"), patterns(nomad) or [Pattern(NOTHING)], patterns(ours) or [Pattern(NOTHING)])
            for requests, nomad, ours, _reason in rows if patterns(requests)]

    def covers(self, request, nomad, ours):
        is_covered = False
        for entry in self.entries:
            matches = [
                [pattern for pattern in cell if pattern.expression.fullmatch(text)]
                for cell, text in zip(entry, (request, nomad, ours))]
            if all(matches):
                is_covered = True
                for pattern in sum(matches, []):
                    pattern.is_used = True
        return is_covered

    def unused(self):
        return [
            f"`{pattern.text}` in the entry for `{entry[0][0].text}`"
            for entry in self.entries for cell in entry for pattern in cell if not pattern.is_used]


def patterns(cell, rest=""):
    return [Pattern(text, rest) for text in re.findall(r"`([^`]+)`", cell)]
