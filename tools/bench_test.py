"""Tests how tools/bench updates its page. Run them with: make test-kernel"""

import pathlib
import re
import runpy
import types
import unittest

TOOLS = pathlib.Path(__file__).parent
bench = types.SimpleNamespace(**runpy.run_path(str(TOOLS / "bench")))
PAGE = (TOOLS.parent / "docs" / "benchmarks.md").read_text(encoding="utf-8")
README = (TOOLS.parent / "engine/internal/devtools/brokerbench/README.md").read_text(encoding="utf-8")

HEADER = "| workload | Logbook |\n| --- | ---: |\n"
READ = "| read | 1 |\n| ↳ broker CPU | 2 |\n"
WRITE = "| write | 3 |\n| ↳ broker CPU | 4 |\n"
RESULTS = f"Measured on Monday.\n\n{HEADER}{READ}{WRITE}"


class PageTest(unittest.TestCase):
    def test_each_section_is_one_table_in_one_page(self):
        self.assertCountEqual(bench.sections_of(PAGE + README), bench.SECTIONS)
        for page in (PAGE, README):
            for section in bench.sections_of(page):
                before, results, after = bench.split_page(page, section)
                self.assertEqual(before + results + after, page)
                self.assertRegex(results, r"\AMeasured on .*\n\n(\|.*\n)+\Z")

    def test_rows_select_their_sections(self):
        for pattern, sections in {"1 consumer": ["one", "remote"], "3 replicas": ["three"], "workload": []}.items():
            self.assertEqual(bench.sections_with_row(PAGE, re.compile(pattern)), sections)

    def test_other_rows_stay_and_keep_their_date(self):
        read = "| read | 5 |\n| ↳ broker CPU | 6 |\n"
        results = bench.replace_rows(RESULTS, HEADER + WRITE, "Tuesday.")
        results = bench.replace_rows(results, HEADER + read, "Friday.")
        self.assertEqual(results, f"Measured on Monday. Some rows are newer, up to Friday.\n\n{HEADER}{read}{WRITE}")

    def test_all_rows_get_the_new_date(self):
        results = bench.replace_rows(RESULTS, HEADER + READ + WRITE, "Friday.")
        self.assertEqual(results, RESULTS.replace("Monday", "Friday"))

    def test_a_table_of_another_shape_is_refused(self):
        for table in (HEADER.replace("Logbook", "other") + READ, HEADER + "| delete | 1 |\n"):
            with self.assertRaisesRegex(SystemExit, "measure the whole section"):
                bench.replace_rows(RESULTS, table, "Friday.")

    def test_log_ratios_pair_the_rounds(self):
        table = bench.log_table({"Batches/raw/preallocated": [2e3, 30e3, 4e3], "Batches/log": [1e3, 10e3, 4e3]})
        self.assertIn("| Logbook | 4 µs | 2.00 (1.00–3.00) |\n", table)
