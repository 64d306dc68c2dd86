#!/usr/bin/env -S python3 -B
"""Writes the page of figures and its chart from a run of `.ci/release`.

    benches/report/main.py target/proof docs

The first folder has the logs. The second gets performance.svg, and performance.md, which is page.md with its tables filled in.
All parts must have passed on one commit.
"""

import sys
from pathlib import Path
from string import Template

import chart
from figures import COMPARISONS, SINGLES, Comparison, Logs

PAGE = Path(__file__).with_name("page.md")


def table(*rows: tuple[str, ...]) -> str:
    lines = [f"| {' | '.join(row)} |".replace("|  |", "| |") for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])


def cells(row: Comparison) -> tuple[str, ...]:
    spread = " ({:.2f} to {:.2f})".format(*row.spread) if row.spread else ""
    return row.work, row.peers, row.ours, f"{row.speed:.2f}{spread}"


class Run(Logs):
    """Logs that remember on which commits their parts have passed."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder)
        self.versions: set[str] = set()

    def text(self, part: str) -> str:
        outcome, version, *_ = (self.folder / f"{part}.result").read_text().split("\t")
        self.versions.add(version)
        if outcome != "passed" or len(self.versions) > 1:
            raise SystemExit(f"the part {part} has not passed on the commit of the others")
        return super().text(part)


def main(results: Path, target: Path) -> None:
    run, blocks, groups = Run(results), {}, {}
    for name, (peer, title, read) in COMPARISONS.items():
        rows = groups[f"{title}, against {peer}"] = read(run)
        blocks[name] = table(("", peer, "Quorate", "speed"), *map(cells, rows))
    for name, read_singles in SINGLES.items():
        blocks[name] = table(("", "Quorate"), *read_singles(run))
    (machine,) = run.find("machine", "^machine: (.+)")
    blocks["run"] = f"The run was of commit `{run.versions.pop()}`, on {machine}."
    (target / "performance.md").write_text(Template(PAGE.read_text()).substitute(blocks))
    (target / "performance.svg").write_text(chart.draw(groups))
    print(f"the page and its chart are in {target}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(Path(sys.argv[1]), Path(sys.argv[2]))
