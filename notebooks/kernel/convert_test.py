"""Tests logbook notebook export with the installed Jupyter. Run them with: make test-kernel"""

import base64
import itertools
import os
import pathlib
import subprocess
import tempfile
import unittest
from urllib.parse import unquote

import nbformat
from bs4 import BeautifulSoup
from install import ROOT
from mistune import html as render
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook, new_output

SVG = '<svg xmlns="http://www.w3.org/2000/svg" width="9" height="9"/>'


class ExportTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name, "my $notes")
        self.dir.mkdir()

    def write(self, *cells):
        nbformat.write(new_notebook(cells=list(cells)), self.dir / "n.ipynb")

    def result(self, pictures=1):
        outputs = [new_output("stream", text="<b>lost</b> 21\n")]
        outputs += [new_output("display_data", {"image/svg+xml": SVG, "text/plain": "bars"})] * pictures
        return new_code_cell("secretCode()", execution_count=1, outputs=outputs)

    def export(self, *arguments, ok=True):
        command = [ROOT / "tools" / "bin" / "logbook", "notebook", "export", "n.ipynb", *arguments]
        done = subprocess.run(command, cwd=self.dir, capture_output=True, text=True)
        self.assertEqual(done.returncode == 0, ok, done.stderr)
        return done.stderr

    def test_html_is_one_offline_file(self):
        (self.dir / "logo.svg").write_text(SVG)
        self.write(new_markdown_cell("# Köln\n![logo](logo.svg)"), self.result())

        self.export("n.html")
        page = (self.dir / "n.html").read_text()
        self.assertIn("Köln", page)
        self.assertIn("secretCode", page)
        self.assertIn("&lt;b&gt;lost", page)
        self.assertEqual(page.count('src="data:image/svg+xml'), 2)
        self.assertNotIn("<script", page)

        self.export("n.html", "--no-code")
        self.assertNotIn("secretCode", (self.dir / "n.html").read_text())

    def test_markdown_replaces_only_its_own_pictures(self):
        self.write(self.result(pictures=2))
        self.export("my report.md")
        (self.dir / "my report_files" / "output_notes.txt").write_text("")

        self.write(self.result())
        self.export("my report.md", "--no-code")
        page = (self.dir / "my report.md").read_text()
        self.assertIn("(my%20report_files/output_0_1.svg)", page)
        self.assertNotIn("secretCode", page)
        self.assertEqual(sorted(os.listdir(self.dir / "my report_files")), ["output_0_1.svg", "output_notes.txt"])

    def test_every_picture_is_in_its_own_place(self):
        """Each picture holds its own number, so an export must show 0, 1, 2 and so on."""
        links = ["A ` mark.\n\n![a]({})\n\n`b`", '![a [b]](<{}> "title")', '<img width=9 src="{}">', "![a][NUMBER]\n\n[NUMBER]: {}"]
        names = [("image.png", "image.png"), ("größe(1).png", "größe(1).png"), ("a b&c.png", "a%20b%26c.png")]
        cells = []
        for link, (name, address) in itertools.product(links, names):
            number = str(len(cells))
            attachments = {name: {"image/png": base64.b64encode(number.encode()).decode()}}
            cells.append(new_markdown_cell(link.format(f"attachment:{address}").replace("NUMBER", number), attachments=attachments))

            number = str(len(cells))
            (self.dir / (number + name)).write_text(number)
            cells.append(new_markdown_cell(link.format(number + address).replace("NUMBER", number)))
        self.write(*cells, new_markdown_cell("`![a](attachment:code.png)`"))

        for file in ("n.html", "my report.md", "sub/(b).md"):
            self.export(file)
            target = self.dir / file
            page = render(target.read_text()) if file.endswith(".md") else target.read_text()
            shown = []
            for tag in BeautifulSoup(page, "html.parser").select("img"):
                _, embedded, data = tag["src"].partition("data:image/png;base64,")
                shown.append(base64.b64decode(data) if embedded else (target.parent / unquote(tag["src"])).read_bytes())
            self.assertEqual([int(data) for data in shown], list(range(len(cells))), file)
            self.assertIn("<code>![a](attachment:code.png)</code>", page)

    def test_refusals_write_nothing(self):
        failed = new_code_cell("x", outputs=[new_output("error", ename="E", evalue="", traceback=[])])
        for cells, message in [
            ([new_code_cell("x")], "no saved outputs"),
            ([self.result(), failed], "cell 2 was saved with an error"),
            ([new_markdown_cell("![a](missing.png)")], "needs missing.png"),
            ([new_markdown_cell("![a](https://example.org/a.png)")], "needs https://example.org/a.png"),
            ([new_markdown_cell("![a](attachment:a.png)")], "does not have (attachment:a.png)"),
        ]:
            self.write(*cells)
            self.assertIn(message, self.export("n.html", ok=False))

        for text in ("", "[1]", "{}", '{"nbformat": 4}'):
            (self.dir / "n.ipynb").write_text(text)
            self.assertIn("it is not a notebook", self.export("n.md", ok=False))
        self.assertEqual(os.listdir(self.dir), ["n.ipynb"])
