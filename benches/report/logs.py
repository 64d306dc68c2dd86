"""Finds figures in the logs of `.ci/release`. A figure that is not in its log is an error."""

import re
from collections import Counter
from pathlib import Path


class Logs:
    """The logs of a release's parts. Every part that is read must have passed."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        # The commit of each part that has been read.
        self.commits: dict[str, str] = {}

    def text(self, part: str) -> str:
        result = self.folder / f"{part}.result"
        if not result.exists():
            raise SystemExit(f"the part {part} has not run")
        outcome, self.commits[part], *_ = result.read_text().split("\t")
        if outcome != "passed":
            raise SystemExit(f"the part {part} has not passed")
        return (self.folder / f"{part}.log").read_text()

    def origin(self) -> str:
        """Names the commit of most parts that have been read, and every part that ran on another."""
        usual, *others = (commit for commit, _ in Counter(self.commits.values()).most_common())
        text = f"commit `{usual}`"
        for other in others:
            parts = ", ".join(f"`{part}`" for part, commit in sorted(self.commits.items()) if commit == other)
            text += f". These parts of the run are from commit `{other}` instead: {parts}"
        return text

    def find_all(self, part: str, pattern: str) -> list[tuple[str, ...]]:
        """The groups of every match. In a pattern, `#` is a group for a number, and a space stands for any run of spaces."""
        expression = pattern.replace(" ", " +").replace("#", r"(\d+(?:\.\d+)?)")
        found = [match.groups() for match in re.finditer(expression, self.text(part), re.MULTILINE)]
        if not found:
            raise SystemExit(f"the log of {part} has no line like: {pattern}")
        return found

    def find(self, part: str, pattern: str) -> tuple[str, ...]:
        return self.find_all(part, pattern)[0]

    def all_numbers(self, part: str, pattern: str) -> list[list[float]]:
        return [[float(group) for group in groups] for groups in self.find_all(part, pattern)]

    def numbers(self, part: str, pattern: str) -> list[float]:
        return self.all_numbers(part, pattern)[0]
