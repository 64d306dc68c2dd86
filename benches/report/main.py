#!/usr/bin/env -S python3 -B
"""Writes the page of figures, its chart and README's figures from a run of `benches/run`.

    benches/report/main.py target/benches docs [PART...]

The first folder has the results, whose parts must have passed. The second gets performance.svg, and performance.md,
which is page.md with its figures filled in. If that folder is docs, README.md is updated in place. Any other folder gets a copy of it.

Each PART is an exception: its figures are published, and the page says that it missed its limit. A part also fails on a wrong answer,
so read its log first.
"""

import sys
from pathlib import Path
from string import Template

import chart
import clusters
import memory
import peers
import readme
import scaling
from figures import TIE_FACTOR, Comparison, compared, duration
from results import Results

PAGE = Path(__file__).with_name("page.md")
ROOT = Path(__file__).resolve().parents[2]

# By the name of a table in the page: the peer, the title in the chart, and the reader of the rows.
COMPARISONS = {
    "transactions": ("PostgreSQL", "Transactions", peers.transactions),
    "sysbench": ("PostgreSQL", "sysbench", peers.sysbench),
    "loading": ("PostgreSQL", "Loading", peers.loading),
    "queries": ("PostgreSQL", "Queries by CPU time", peers.queries),
    "large_tables": ("PostgreSQL", "A million rows", peers.large_tables),
    "beside_long_queries": ("PostgreSQL", "Overload", peers.beside_long_queries),
    "vectors": ("pgvector", "Vectors", peers.vectors),
    "embedded": ("SQLite", "Embedded", peers.embedded),
}
# The other tables and figures, by their names in the page.
OTHERS = {
    "query_results": peers.query_results,
    "recall": peers.recall,
    "scaling_processes": scaling.processes,
    "scaling_simulated": scaling.simulated,
    "real_growth": scaling.real_growth,
    "scaling_growth": scaling.growth,
    "memory_under_tpcc": memory.under_tpcc,
    "outgrown": memory.outgrown,
    "soak": memory.soak,
    "sick": clusters.sick,
    "failures": clusters.failures,
    "overload": clusters.overload,
    "overload_effects": clusters.overload_effects,
    "changes": clusters.changes,
    "replication": clusters.replication,
}


def describe_machine(results: Results) -> tuple[str, str]:
    """Its processors and memory, and the time of a sync."""
    host = results.one("machine", "machine")
    return f"{host['cores']} cores ({host['model']}) and {host['memory_gib']} GiB of memory", duration(host["sync_seconds"])


def main(results: Results, target: Path, root: Path = ROOT) -> None:
    figures = {name: read(results) for name, read in OTHERS.items()}
    groups: dict[str, list[Comparison]] = {}
    for name, (peer, title, read_rows) in COMPARISONS.items():
        rows = groups[f"{title}, against {peer}"] = list(read_rows(results).values())
        figures[name] = compared(peer, rows, "its CPU") if name == "transactions" else compared(peer, rows)
    machine, sync_time = describe_machine(results)
    sqlite = results.one("embedded", "SQLite")["version"]
    page = Template(PAGE.read_text()).substitute(
        figures, machine=machine, sync_time=sync_time, origin=results.origin(), sqlite=sqlite, tie_factor=TIE_FACTOR
    )
    new_readme = readme.with_block((root / "README.md").read_text(), readme.block(results, machine))

    # Nothing is written before all figures are found.
    readme_folder = root if target.resolve() == root / "docs" else target
    (target / "performance.md").write_text(page)
    (target / "performance.svg").write_text(chart.draw(groups))
    (readme_folder / "README.md").write_text(new_readme)
    print(f"the page and its chart are in {target}, and README.md is in {readme_folder}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case [folder, target, *missed]:
            main(Results(Path(folder), missed), Path(target))
        case _:
            sys.exit(__doc__)
