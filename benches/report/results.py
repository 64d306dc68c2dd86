"""Reads the JSON that the parts of `benches/run` have printed. A figure that is not there is an error."""

import json
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NoReturn


class Record(dict[str, Any]):
    """A JSON object."""

    def __missing__(self, field: str) -> NoReturn:
        raise SystemExit(f"this result lacks the field {field}: {json.dumps(self)}")


def turn_ratios(record: Record) -> list[float]:
    """Quorate's figure over the peer's, in each turn."""
    if None in (*record["peer"], *record["quorate"]):
        raise SystemExit(f"a turn has no figure: {json.dumps(record)}")
    return [ours / theirs for theirs, ours in zip(record["peer"], record["quorate"], strict=True)]


def read_records(part: str, file: Path) -> list[Record]:
    try:
        records = [json.loads(line, object_hook=Record) for line in file.read_text().splitlines()]
    except (OSError, ValueError) as error:
        raise SystemExit(f"the part {part} has not printed JSON: {error}") from error
    return [record for record in records if isinstance(record, Record)]


class Results:
    """The results of a run's parts. Every part that is read must have passed, or be among those that `missed` a limit."""

    def __init__(self, folder: Path, missed: Sequence[str] = ()) -> None:
        self.folder = folder
        self.missed = missed
        # The commit of each part that has been read.
        self.commits: dict[str, str] = {}

    def records(self, part: str) -> list[Record]:
        result = self.folder / f"{part}.result"
        if not result.exists():
            raise SystemExit(f"the part {part} has not run")
        outcome, self.commits[part], *_ = result.read_text().split("\t")
        if part in self.missed:
            if outcome != "FAILED":
                raise SystemExit(f"the part {part} has missed no limit")
        elif outcome != "passed":
            raise SystemExit(f"the part {part} has not passed")
        return read_records(part, self.folder / f"{part}.jsonl")

    def origin(self) -> str:
        """Names the commit of most parts that have been read, every part that ran on another, and the misses."""
        usual, *others = (commit for commit, _ in Counter(self.commits.values()).most_common())
        text = f"commit `{usual}`"
        for other in others:
            parts = ", ".join(f"`{part}`" for part, commit in sorted(self.commits.items()) if commit == other)
            text += f". These parts of the run are from commit `{other}` instead: {parts}"
        for part in self.missed:
            if part not in self.commits:
                raise SystemExit(f"the page has no figure of the part {part}")
            text += f". The benchmark `{part}` missed the limit that it must meet to pass"
        return text

    def all(self, part: str, name: str | None = None, **fields: object) -> list[Record]:
        """The records with this name and these values. Those of `quorate bench` have no name."""
        wanted = {"name": name, **fields}
        found = [record for record in self.records(part) if all(record.get(field) == value for field, value in wanted.items())]
        if not found:
            raise SystemExit(f"the part {part} has no result like: {json.dumps(wanted)}")
        return found

    def one(self, part: str, name: str | None = None, **fields: object) -> Record:
        first, *others = self.all(part, name, **fields)
        if others:
            raise SystemExit(f"the part {part} has several results named {name}")
        return first
