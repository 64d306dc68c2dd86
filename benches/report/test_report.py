"""Tests the rule for ties, the reading of results, the page, the chart and README's block."""

import io
import re
import tempfile
import unittest
from contextlib import redirect_stdout
from pathlib import Path
from string import Template
from xml.etree import ElementTree

import chart
import main
import readme
from figures import Speed, times
from results import Results

_, *SECTIONS = re.split(r"^== (\S+)\n", Path(__file__).with_name("samples.txt").read_text(), flags=re.MULTILINE)
SAMPLES = dict(zip(SECTIONS[::2], SECTIONS[1::2], strict=True))
README = f"before\n{readme.BEGIN}\nold figures\n{readme.END}\nafter\n"


class Ties(unittest.TestCase):
    def test_a_spread_that_includes_one_is_a_tie(self) -> None:
        self.assertEqual(str(Speed([1.5, 0.9, 1.6])), "1.50 (0.90 to 1.60), a tie")
        self.assertEqual(Speed([1.02, 1.03, 1.04]).result, "faster")
        self.assertEqual(Speed([0.96, 0.97, 0.99]).result, "slower")

    def test_the_printed_spread_decides(self) -> None:
        self.assertEqual(Speed([1.004, 1.2]).cells(), ("1.10", "1.00 to 1.20", "tie"))

    def test_a_single_measurement_needs_a_margin(self) -> None:
        self.assertEqual([Speed([speed]).result for speed in (0.76, 0.77, 1.3, 1.31)], ["slower", "tie", "tie", "faster"])

    def test_less_time_is_more_speed(self) -> None:
        self.assertEqual(times("work", 2, 0.5, [0.2, 0.25, 0.5]).cells(), ("work", "2.00 s", "500 ms", "4.00", "2.00 to 5.00", "faster"))

    def test_the_chart_shows_results_and_spreads_and_keeps_bars_inside(self) -> None:
        rows = [times("a <=> b", 2, 1), times("slow", 1, 1000), times("even", 2, 1, [0.25, 0.5, 2])]
        drawn = ElementTree.fromstring(chart.draw({"group": rows}))
        _, *bars = drawn.iterfind("{*}rect")
        doubling, longest = chart.DOUBLING, chart.DOUBLINGS * chart.DOUBLING
        spans = [(int(bar.attrib["x"]) - chart.AXIS, int(bar.attrib["width"])) for bar in bars]
        self.assertEqual(spans, [(0, doubling), (-longest, longest), (0, doubling)])
        self.assertEqual([bar.attrib["fill"] for bar in bars], [chart.COLOURS[result] for result in ("faster", "slower", "tie")])
        (spread,) = drawn.iterfind("{*}line")
        self.assertEqual([int(spread.attrib[end]) - chart.AXIS for end in ("x1", "x2")], [-doubling, 2 * doubling])


class Report(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.run_folder, self.docs = self.root / "run", self.root / "docs"
        for folder in self.run_folder, self.docs:
            folder.mkdir()
        (self.root / "README.md").write_text(README)
        for part, text in SAMPLES.items():
            self.put(part, text)

    def put(self, part: str, text: str, result: str = "passed\tone") -> None:
        (self.run_folder / f"{part}.jsonl").write_text(text)
        (self.run_folder / f"{part}.result").write_text(f"{result}\t1\t1\n")

    def write(self, target: Path, *missed: str) -> Results:
        results = Results(self.run_folder, missed)
        with redirect_stdout(io.StringIO()):
            main.main(results, target, self.root)
        return results

    def assert_refused(self, reason: str) -> None:
        with self.assertRaisesRegex(SystemExit, reason):
            self.write(self.docs)
        self.assertEqual(list(self.docs.iterdir()), [])

    def test_the_page_has_the_figures_of_the_results(self) -> None:
        self.write(self.docs)
        lines = (self.docs / "performance.md").read_text().splitlines()
        for row in (
            "| TPC-C, one node | 12,400 | 5.20 ms | 12,300 | 4.40 ms | 0.96 | 0.84 to 1.25 | tie |",
            "| `INSERT` of constants, CPU time for each row | 9.00 µs | 4.50 µs | 2.00 | 1.67 to 2.50 | faster |",
            "| `oltp_write_only`, one node | 3,000 | 3,600 | 1.20 | 1.08 to 1.32 | faster |",
            "| `oltp_point_select`, three nodes | 30,000 | 15,000 | 0.50 | 0.45 to 0.55 | slower |",
            "| `oltp_point_select`, three nodes, with the lease | 30,000 | 30,000 | 1.00 | 0.90 to 1.10 | tie |",
            "| web shop, mean of 3 queries | 40.0 ms | 20.0 ms | 2.00 | none | faster |",
            "| web shop, mean without the best query (`fast`) | 63.2 ms | 89.4 ms | 0.71 | none | slower |",
            "| web shop, the worst query (`slow`) | 200 ms | 400 ms | 0.50 | none | slower |",
            "| web shop | 1 | 1 | 1 |",
            "| new orders a minute | 6,350 | 6,750 |",
            "| new orders, plain tables | 1 of 0.5.0 | 100 | 1 | 90 % | 1.20 | 1.60 | 58 s | 0 |",
            "| new orders, plain tables | 9 | 120 | 1.20, a tie | 90 % | 1.20 | 1.60 | not at rest | 5 |",
            "| 100 | 80 % | 1.25 | 1.70 | 1.10 | 120 s |",
            "| replicas on each node in the end | 236 to 245 |",
            "| its link to one other node is cut | 1 s | 0.97 | 0 |",
            "| it is stopped for 800 ms of every second | 7 s | 0.99 | 2 (40001), 1 (lost) |",
            "| CPU of an idle node with 10,000 ranges | 3.0 % of a core |",
            "| read by key | 6.00 µs | 6.08 µs | 1.00 | 0.89 to 1.11 | tie |",
            "| new orders on one node beside a PostgreSQL subscriber, over those without it | 0.75 (0.70 to 0.80) |",
        ):
            self.assertIn(row, lines)
        self.assertIn("the real processes reach 53 % of linear growth", " ".join(lines))

    def test_the_page_shows_every_table(self) -> None:
        self.assertLessEqual({*main.COMPARISONS, *main.OTHERS}, set(Template(main.PAGE.read_text()).get_identifiers()))

    def test_a_missing_figure_is_an_error(self) -> None:
        for part, text in SAMPLES.items():
            with self.subTest(part):
                self.put(part, '{"name": "other"}\n')
                self.assert_refused(f"the part {part} has no result like")
            self.put(part, text)
        self.put("tpcc", SAMPLES["tpcc"].replace("single prepared, CPU", "other"))
        self.assert_refused("no result like: .*single prepared, CPU")

    def test_a_missing_field_is_an_error(self) -> None:
        self.put("backup", SAMPLES["backup"].replace("seconds", "minutes"))
        self.assert_refused("lacks the field seconds")

    def test_a_result_that_is_there_twice_is_an_error(self) -> None:
        self.put("backup", 2 * SAMPLES["backup"])
        self.assert_refused("backup has several results")

    def test_prose_is_an_error(self) -> None:
        self.put("backup", f"{SAMPLES['backup']}restore 2.790 s\n")
        self.assert_refused("backup has not printed JSON")

    def test_a_turn_without_a_figure_is_an_error(self) -> None:
        self.put("vectors", SAMPLES["vectors"].replace('"peer": [50.0]', '"peer": [null]'))
        self.assert_refused("a turn has no figure")

    def test_a_query_without_an_answer_is_an_error(self) -> None:
        self.put("queries", SAMPLES["queries"].replace('"is_answered": true', '"is_answered": false', 1))
        self.assert_refused("no answer to compare")

    def test_the_page_names_a_part_that_ran_on_another_commit(self) -> None:
        self.write(self.docs)
        self.assertIn("\ncommit `one`.\n", (self.docs / "performance.md").read_text())
        self.put("machine", SAMPLES["machine"], "passed\ttwo")
        self.write(self.docs)
        self.assertIn("from commit `two` instead: `machine`.\n", (self.docs / "performance.md").read_text())

    def test_a_short_or_unfinished_run_of_sysbench_is_an_error(self) -> None:
        whole = SAMPLES["sysbench"]
        for text in whole.replace('"seconds": 4', '"seconds": 1'), whole.replace('"turns": 5', '"turns": 3'), whole.splitlines()[0]:
            self.put("sysbench", text)
            self.assert_refused("sysbench has no result like")

    def test_all_parts_must_have_passed(self) -> None:
        self.put("idle", SAMPLES["idle"], "FAILED\tone")
        self.assert_refused("idle has not passed")
        (self.run_folder / "idle.result").unlink()
        self.assert_refused("idle has not run")

    def test_a_missed_limit_is_published_only_with_a_remark(self) -> None:
        with self.assertRaisesRegex(SystemExit, "no figure of the part overlord"):
            self.write(self.docs, "overlord")
        with self.assertRaisesRegex(SystemExit, "overload has missed no limit"):
            self.write(self.docs, "overload")
        self.put("overload", SAMPLES["overload"], "FAILED\tone")
        self.write(self.docs, "overload")
        self.assertIn("The benchmark `overload` missed the limit", (self.docs / "performance.md").read_text())

    def test_only_the_block_of_the_readme_changes(self) -> None:
        self.write(self.docs)
        text = (self.root / "README.md").read_text()
        self.assertRegex(text, rf"(?s)^before\n{readme.BEGIN}\n.*2 cores \(Sample\).*\n{readme.END}\nafter\n$")
        self.assertNotIn("old figures", text)
        self.assertIn("on one node, against PostgreSQL | 0.96 (0.84 to 1.25), a tie | 1.5 |", text)
        self.assertIn("updates by key on 9 nodes, against the same | 1.25, a tie | 3.2 |", text)
        self.assertIn("reads by key on three nodes, against the same | 0.50 (0.45 to 0.55) |", text)
        self.assertIn("worst of 5 queries by CPU time, against PostgreSQL | 0.25 |", text)
        self.assertIn("a sick node or a cut link | 10 s |", text)
        self.write(self.docs)
        self.assertEqual((self.root / "README.md").read_text(), text)

    def test_a_readme_without_the_markers_is_an_error(self) -> None:
        for marker in readme.BEGIN, readme.END:
            (self.root / "README.md").write_text(README.replace(marker, ""))
            self.assert_refused("README.md needs")

    def test_a_run_of_the_benchmarks_leaves_the_source_alone(self) -> None:
        self.write(self.run_folder)
        self.assertEqual((self.root / "README.md").read_text(), README)
        self.assertEqual(list(self.docs.iterdir()), [])
        self.assertIn("2 cores (Sample)", (self.run_folder / "README.md").read_text())

    def test_the_benchmarks_run_the_parts_that_are_read_and_the_timed_ones_alone(self) -> None:
        script = (main.ROOT / "benches/run").read_text()
        read = set(self.write(self.run_folder).commits)
        (needs,) = re.findall(r"^part report '([^']+)'", script, re.MULTILINE)
        self.assertEqual(set(needs.split()), read)
        stages = re.split(r"^stage ", script, flags=re.MULTILINE)
        alone = {part for stage in stages if stage.startswith("fixed 1\n") for part in re.findall(r"^benchmark (\S+)", stage, re.MULTILINE)}
        # The time of the simulator is virtual.
        self.assertEqual(read - alone, {"capacity", "fifty-nodes"})
