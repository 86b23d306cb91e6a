"""Tests the statistics of cell_times.py. Run them with: make test-kernel"""

import unittest

from cell_times import format_ratios


class RatioTest(unittest.TestCase):
    def test_interval_has_the_ranks_of_the_sign_test(self):
        for n, text in {6: "3.50 (1.00–6.00)", 15: "8.00 (4.00–12.00)", 34: "17.50 (11.00–24.00)"}.items():
            self.assertEqual(format_ratios(list(range(n, 0, -1))), text)
