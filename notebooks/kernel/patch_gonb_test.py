"""Tests how GoNB's source is changed. gonb_test.py tests what the changes do."""

import hashlib
import pathlib
import tempfile
import tomllib
import unittest

import gonb_test
from patch_gonb import CHANGES, DoesNotApply, rename

FUNCTION = "func Run() {\n\tif true {\n\t}\n}"
METHOD = "func (s *State) Run(\n\tn int,\n) {\n}"
SOURCE = f"package p\n\n{METHOD}\n\nfunc Runner() {{\n}}\n\n{FUNCTION}\n"


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()[:12]


class PatchTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.package = pathlib.Path(directory.name)
        self.file = self.package / "a.go"
        self.file.write_text(SOURCE)

    def test_only_the_named_declaration_is_renamed(self):
        rename(self.package, "Run", digest(FUNCTION))
        self.assertEqual(self.file.read_text(), SOURCE.replace("func Run(", "func stockRun("))
        rename(self.package, "State.Run", digest(METHOD))
        self.assertEqual(self.file.read_text(), SOURCE.replace(" Run(", " stockRun("))

    def test_edit_that_does_not_apply_fails(self):
        for declaration, error in {
            "Run": f"its digest in a.go is {digest(FUNCTION)}, not old; adapt .*edits.toml",
            "Other.Run": "cannot replace .*Other.Run: GoNB declares it 0 times",
        }.items():
            with self.assertRaisesRegex(DoesNotApply, error):
                rename(self.package, declaration, "old")
        self.assertEqual(self.file.read_text(), SOURCE)

    def test_each_edit_has_a_reason_and_a_test(self):
        for edits in tomllib.loads((CHANGES / "edits.toml").read_text()).values():
            for declaration, edit in edits.items():
                self.assertTrue(edit["reason"], declaration)
                self.assertHasAttr(gonb_test.ChangesTest, edit["test"])


if __name__ == "__main__":
    unittest.main()
