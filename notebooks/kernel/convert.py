"""Converts a notebook to one HTML file that works offline, or to Markdown, with nbconvert."""

import argparse
import os
import pathlib
import re
import sys
from urllib.parse import unquote

import nbformat
import pictures
from bs4 import BeautifulSoup
from nbconvert import HTMLExporter, MarkdownExporter
from nbconvert.filters.markdown_mistune import InvalidNotebook

# nbconvert's page, without the blocks that load scripts from the network.
OFFLINE_TEMPLATE = """\
{%- extends 'lab/index.html.j2' -%}
{%- block html_head_js -%}{%- endblock -%}
{%- block jupyter_widgets -%}{%- endblock -%}
{%- block html_head_js_mathjax -%}{%- endblock -%}
{%- block html_head_js_mermaidjs -%}{%- endblock -%}
"""

# The names that an export gives to the pictures of outputs and to attachments.
OWN_PICTURE = re.compile(r"(output|attachment)_\d+_\d+\.\w+")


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


def detach(notebook: nbformat.NotebookNode, directory: str) -> dict[str, bytes]:
    """Link to a notebook's attachments as files in directory, and return those by name."""
    files: dict[str, bytes] = {}
    for number, cell in enumerate(notebook.cells):
        if cell.cell_type == "markdown":
            files |= pictures.detach(cell, number, directory)
        cell.pop("attachments", None)
    return files


def write_html(source: pathlib.Path, target: pathlib.Path, options: dict[str, bool]) -> None:
    notebook = read(source)
    attachments = detach(notebook, "")
    exporter = HTMLExporter(raw_template=OFFLINE_TEMPLATE, **options)
    text, _ = exporter.from_notebook_node(notebook, {"metadata": {"name": source.stem}})

    page = BeautifulSoup(text, "html.parser")
    for tag in page.select("[src], link[href]"):
        address = str(tag.get("src") or tag.get("href") or "")
        if not address or address.startswith("data:"):
            continue

        file = pictures.find_file(address, source.parent)
        if address in attachments:
            tag["src"] = pictures.data_address(address, attachments[address])
        elif tag.name == "img" and file and file.is_relative_to(os.path.abspath(source.parent)):
            tag["src"] = pictures.data_address(file.name, file.read_bytes())
        else:
            raise Refused(f"the page would not work offline, because it needs {unquote(address)}; put that file beside the notebook and link to it there, or remove it")
    target.write_text(str(page), encoding="utf-8")


def write_markdown(source: pathlib.Path, target: pathlib.Path, options: dict[str, bool]) -> None:
    notebook = read(source)
    for cell in notebook.cells:
        if cell.cell_type == "markdown":
            pictures.relink(cell, source.parent, target.parent)

    directory = target.with_name(f"{target.stem}_files")
    files = detach(notebook, directory.name)
    page, resources = MarkdownExporter(**options).from_notebook_node(notebook, {"output_files_dir": directory.name})

    for old in directory.glob("*"):
        if OWN_PICTURE.fullmatch(old.name):
            old.unlink()
    for name, data in (files | resources.get("outputs", {})).items():
        directory.mkdir(exist_ok=True)
        (directory / pathlib.Path(name).name).write_bytes(data)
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
    except (pictures.MissingAttachment, InvalidNotebook) as e:
        sys.exit(f"cannot export {flags.notebook}: a cell links to an attachment that it does not have ({e}); paste the picture into that cell again")
    except OSError as e:
        sys.exit(f"cannot export {flags.notebook}: {e.filename or flags.file}: {e.strerror}")
    print(f"wrote {flags.file}")


if __name__ == "__main__":
    main()
