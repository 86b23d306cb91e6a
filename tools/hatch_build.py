"""The build hook of the lessons' wheel; see pyproject.toml."""

import pathlib
import shutil
import tempfile
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class AddLauncher(BuildHookInterface):  # type: ignore[misc]  # mypy cannot see Hatch
    """Add the package logbook_lessons. Hatch packs a file once, and the project's copy of tools has it too."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self.copy = tempfile.TemporaryDirectory()
        for module in pathlib.Path(self.root, "tools", "logbook_lessons").glob("[!.]*.py"):
            shutil.copy(module, self.copy.name)
        build_data["force_include"][self.copy.name] = "logbook_lessons"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.copy.cleanup()
