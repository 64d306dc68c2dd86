"""suite.py POSTGRES.xml QUORATE.xml KNOWN: compares two JUnit reports of one test suite.

Every test that passes on PostgreSQL must pass on Quorate, or match a line of KNOWN:

    PATTERN  KIND: reason

PATTERN is a test's name, with * for any text. KIND is `refused` (the manual says so), `order` (the test relies on the order of
unordered rows) or `isolation` (it relies on READ COMMITTED being the default). A line that explains no failure is an error too.
"""

import re
import sys
from pathlib import Path
from xml.etree import ElementTree

KINDS = ("refused", "order", "isolation")


def outcomes(report: str) -> dict[str, str]:
    """Maps each test to why it did not pass, or to the empty string."""
    found: dict[str, str] = {}
    for case in ElementTree.parse(report).iter("testcase"):
        # SQLAlchemy names a class after the driver and the server's version. Django adds the parameters of a failed subtest.
        name = re.sub(r"_postgresql\+\w+$", "", case.get("classname", "")) + "." + re.sub(r"^(\w+) .*", r"\1", case.get("name", ""))
        faults = [f"{it.tag}: {it.get('message', '')}" for it in case if it.tag in ("failure", "error", "skipped")]
        found[name] = found.get(name) or "".join(faults[:1])
    return found


def known_lines(path: str) -> dict[str, re.Pattern[str]]:
    lines = {}
    for line in Path(path).read_text().splitlines():
        if line and not line.startswith("#"):
            pattern, reason = line.split(maxsplit=1)
            if reason.split(":")[0] not in KINDS:
                sys.exit(f"{path}: the reason must begin with one of {KINDS}: {line}")
            lines[line] = re.compile(".*".join(map(re.escape, pattern.split("*"))))
    return lines


def main(postgres_report: str, quorate_report: str, known_path: str) -> int:
    postgres, quorate, known = outcomes(postgres_report), outcomes(quorate_report), known_lines(known_path)
    wanted = [name for name, fault in postgres.items() if not fault]
    failed = {name: fault for name in wanted if (fault := quorate.get(name, "not run"))}
    unexplained, is_stale = dict(failed), False
    for line, pattern in known.items():
        matches = [name for name in failed if pattern.fullmatch(name)]
        for name in matches:
            unexplained.pop(name, None)
        # Unordered rows may come in the expected order.
        is_stale |= not matches and " order:" not in line
        print(f"{len(matches):5}  {line}")
    for name, fault in unexplained.items():
        print(f"FAILS  {name}  {' '.join(fault.split())[:200]}")
    passed, listed = len(wanted) - len(failed), len(failed) - len(unexplained)
    print(f"{len(wanted)} tests pass on PostgreSQL; on Quorate {passed} of them pass, {listed} are listed, {len(unexplained)} fail")
    # A reference run that broke off, or failed widely, would excuse the tests that it lacks.
    is_short = len(wanted) <= 0.9 * sum(not fault for fault in quorate.values())
    if is_short:
        print("too few tests pass on PostgreSQL for a comparison")
    return int(bool(unexplained) or is_stale or is_short)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
