"""Tests the reading of logs, the tables and the chart."""

import tempfile
import unittest
from pathlib import Path
from xml.etree import ElementTree

import chart
import figures
from main import Run, cells, table

QUERIES = """\
{0}, ms                       rows     Quorate  PostgreSQL   ratio      Q wall     PG wall
fast                            50        1.00        16.0    0.06        0.35        0.52  {1}
slow                             1         400         100    4.00         238        35.9
{0}, 2 queries: geometric mean 0.50, worst 4.0 (slow)
"""


class Report(unittest.TestCase):
    def setUp(self) -> None:
        self.run_of_logs = Run(Path(self.enterContext(tempfile.TemporaryDirectory())))

    def log(self, part: str, text: str, result: str = "passed\tone") -> Run:
        (self.run_of_logs.folder / f"{part}.log").write_text(text)
        (self.run_of_logs.folder / f"{part}.result").write_text(f"{result}\t1\t1\n")
        return self.run_of_logs

    def test_a_rate_has_its_spread(self) -> None:
        logs = self.log("tpcc", "single prepared   PostgreSQL   12384.0   Quorate   12288.0   ratio 0.96   turns 0.96 0.84 1.25\n")
        shown = table(("", "PostgreSQL", "Quorate", "speed"), cells(logs.rates("TPC-C", "tpcc", "single prepared")))
        self.assertEqual(shown, "| | PostgreSQL | Quorate | speed |\n|---|---|---|---|\n| TPC-C | 12,400 | 12,300 | 0.96 (0.84 to 1.25) |")

    def test_less_time_is_more_speed_and_the_worst_query_is_named(self) -> None:
        mean, worst, *_ = figures.queries(self.log("queries", QUERIES.format("web", "") + QUERIES.format("tpch", "")))
        self.assertEqual(cells(mean)[1:], ("40.0 ms", "20.0 ms", "2.00"))
        self.assertEqual(cells(worst), ("the worst of them, `slow`", "100 ms", "400 ms", "0.25"))

    def test_no_figure_comes_from_a_doubtful_log(self) -> None:
        with self.assertRaisesRegex(SystemExit, "no answer to compare"):
            figures.queries(self.log("queries", QUERIES.format("web", "PostgreSQL: 57014")))
        with self.assertRaisesRegex(SystemExit, "no line like"):
            figures.large(self.log("large", "copy   2.0 s   1.5 s   0.75\n"))
        for result in "FAILED\tone", "passed\ttwo":
            with self.assertRaisesRegex(SystemExit, "has not passed"):
                self.log("idle", "", result).text("idle")

    def test_bars_leave_the_axis_to_their_side_and_stay_in_the_chart(self) -> None:
        rows = [figures.times("a <=> b", 2, 1), figures.times("slow", 1, 1000), figures.times("left out", 1, 1, is_charted=False)]
        _, *bars = ElementTree.fromstring(chart.draw({"group": rows})).iterfind("{*}rect")
        spans = [(int(bar.attrib["x"]) - chart.AXIS, int(bar.attrib["width"])) for bar in bars]
        longest = chart.DOUBLINGS * chart.DOUBLING
        self.assertEqual(spans, [(0, chart.DOUBLING), (-longest, longest)])
