"""Converts a notebook to one HTML file that works offline, or to Markdown, with nbconvert."""

import argparse
import pathlib
import re
import sys
from collections.abc import Iterator

import nbformat
from bs4 import BeautifulSoup
from nbconvert import HTMLExporter, MarkdownExporter

# nbconvert's page, without the blocks that load scripts from the network.
OFFLINE_TEMPLATE = """\
{%- extends 'lab/index.html.j2' -%}
{%- block html_head_js -%}{%- endblock -%}
{%- block jupyter_widgets -%}{%- endblock -%}
{%- block html_head_js_mathjax -%}{%- endblock -%}
{%- block html_head_js_mermaidjs -%}{%- endblock -%}
"""

# The names that nbconvert gives to the pictures of outputs.
OUTPUT_PICTURE = re.compile(r"output_\d+_\d+\.\w+")


class Refused(Exception):
    """The export would not be what its reader expects."""


def read(path: pathlib.Path) -> nbformat.NotebookNode:
    """Read a notebook in which every cell has a result."""
    try:
        notebook = nbformat.reads(path.read_text(encoding="utf-8-sig"), as_version=4)
    except (ValueError, AttributeError, nbformat.ValidationError) as e:
        raise Refused(f"it is not a notebook ({e}); open it in Jupyter, and save it") from e

    cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
    for number, cell in enumerate(cells, start=1):
        tags = cell.metadata.get("tags", [])
        if "raises-exception" not in tags and any(output.output_type == "error" for output in cell.outputs):
            raise Refused(f"cell {number} was saved with an error; correct it, or tag it raises-exception")
    if cells and not any(cell.execution_count or cell.outputs for cell in cells):
        raise Refused("it has no saved outputs; first use logbook notebook run, or run and save it in Jupyter")
    return notebook


def outside_files(page: str) -> Iterator[str]:
    """Yield the addresses that a browser would load for a page."""
    for tag in BeautifulSoup(page, "html.parser").select("[src], link[href]"):
        address = str(tag.get("src") or tag.get("href") or "")
        if address and not address.startswith("data:"):
            yield address


def write_html(source: pathlib.Path, target: pathlib.Path, options: dict[str, bool]) -> None:
    exporter = HTMLExporter(raw_template=OFFLINE_TEMPLATE, embed_images=True, **options)
    resources = {"metadata": {"name": source.stem, "path": str(source.parent)}}
    page, _ = exporter.from_notebook_node(read(source), resources)
    if address := next(outside_files(page), None):
        raise Refused(f"the page would not work offline, because it needs {address}; put that file beside the notebook and link to it there, or remove it")
    target.write_text(page, encoding="utf-8")


def write_markdown(source: pathlib.Path, target: pathlib.Path, options: dict[str, bool]) -> None:
    pictures = target.with_name(f"{target.stem}_files")
    exporter = MarkdownExporter(**options)
    page, resources = exporter.from_notebook_node(read(source), {"output_files_dir": pictures.name})

    for old in pictures.glob("output_*"):
        if OUTPUT_PICTURE.fullmatch(old.name):
            old.unlink()
    for name, data in resources.get("outputs", {}).items():
        pictures.mkdir(exist_ok=True)
        (pictures / pathlib.Path(name).name).write_bytes(data)
    target.write_text(page, encoding="utf-8")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--no-code", action="store_true")
    parser.add_argument("notebook", type=pathlib.Path)
    parser.add_argument("file", type=pathlib.Path)
    flags = parser.parse_args()

    options = {"exclude_input": flags.no_code, "exclude_input_prompt": True, "exclude_output_prompt": True}
    write = write_html if flags.file.suffix.lower() == ".html" else write_markdown
    try:
        flags.file.parent.mkdir(parents=True, exist_ok=True)
        write(flags.notebook, flags.file, options)
    except Refused as e:
        sys.exit(f"cannot export {flags.notebook}: {e}")
    except OSError as e:
        sys.exit(f"cannot export {flags.notebook}: {e.filename or flags.file}: {e.strerror}")
    print(f"wrote {flags.file}")


if __name__ == "__main__":
    main()
