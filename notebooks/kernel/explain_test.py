"""Tests the rewriting of compile errors. kernel_test.py tests the hints in a running kernel."""

import pathlib
import tempfile
import unittest

from explain import explain


class ExplainTest(unittest.TestCase):
    def explain(self, source, output):
        with tempfile.TemporaryDirectory() as directory:
            pathlib.Path(directory, "main.go").write_text(source, encoding="utf-8")
            return explain(output, pathlib.Path(directory)).split("\n")

    def test_caret_after_tabs_and_multibyte_characters(self):
        got = self.explain('func f() {\n\t\tg("é",\tx)\n}\n', "# gonb_1\n./main.go:2:11: bad x\n\thave (int)\n")
        self.assertEqual(got[:2], ["in f: bad x", "\thave (int)"])
        self.assertEqual(got[2].index("x"), got[3].index("^"))

    def test_hint_follows_the_first_error_and_repeats_are_dropped(self):
        got = self.explain("func main() {\n\ta(a, b)\n}\n", "./main.go:2:2: undefined: a\n./main.go:2:4: undefined: a\n./main.go:2:7: undefined: b\n")
        self.assertEqual([line[:12] for line in got if not line.startswith(" ")], ["undefined: a", "Hint: if a c", "undefined: b"])

    def test_misspelled_member_of_a_package(self):
        self.assertIn("no package fmt has Printx", self.explain("func main() {\n\tfmt.Printx()\n}\n", "./main.go:2:2: undefined: fmt\n")[-1])

    def test_method_of_an_undefined_name(self):
        got = self.explain("func main() {\n\torders.Follow()\n}\n", "./main.go:2:2: undefined: orders\n")
        self.assertRegex(got[-1], "is orders a package.*run that cell first")

    def test_other_output_is_kept(self):
        self.assertEqual(self.explain("", "go: no such module\n../app/main.go:9:1: bad"), ["go: no such module", "../app/main.go:9:1: bad"])


if __name__ == "__main__":
    unittest.main()
