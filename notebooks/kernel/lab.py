"""Opens the reader's copies of the lessons, or make's DIR, in JupyterLab. It first installs what is missing.

    lab.py [flags of JupyterLab]
"""

import hashlib
import json
import os
import pathlib
import subprocess
import sys

from folder import named_path
from install import BUILD, HERE, PYTHON, ROOT, environment, install_first, later_parts

SETTINGS = {
    "@jupyterlab/apputils-extension:notification": {"checkForUpdates": False, "doNotDisturbMode": False, "fetchNews": "false"},
    # JupyterLab drops a completion that comes later, and on a busy machine the first ones take many seconds.
    "@jupyterlab/completer-extension:manager": {"providerTimeout": 30_000},
    # By default JupyterLab estimates the height of cells that are out of view, so a link to a section scrolls past it.
    "@jupyterlab/notebook-extension:tracker": {"windowingMode": "none"},
}


def write_settings() -> None:
    """Write the defaults of JupyterLab's settings. A reader's own settings take precedence."""
    file = BUILD / "jupyter" / "config" / "labconfig" / "default_setting_overrides.d" / "logbook.json"
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(SETTINGS))


def prepare_lessons(variables: dict[str, str]) -> list[str]:
    """Copy the lessons. Return JupyterLab's flags for them, and add to its environment."""
    if subprocess.run([HERE.parents[1] / "tools" / "foreign-workspace"]).returncode == 0:
        variables["GOWORK"] = "off"  # for Jupyter's terminal
    # The command names outdated copies on stderr. Its stdout is about the build track.
    copy = subprocess.run(["go", "run", "./tutorials/track/cmd/lessons", "start"], env={**variables, "GOWORK": "off"}, stdout=subprocess.DEVNULL)
    if copy.returncode != 0:
        sys.exit(f"could not copy the lessons to {ROOT / 'mine'}; see the error above")
    # Jupyter runs the script that loads the playground only in a trusted notebook. The signature is of the contents, so it
    # also covers the copy in mine, unless that differs.
    subprocess.run([PYTHON, "-m", "nbformat.sign", ROOT / "notebooks" / "contents.ipynb"], env=variables, stdout=subprocess.DEVNULL)
    print("Your copies of the notebooks are in the folder mine, which git ignores.", flush=True)
    # Serve the project's root directory, so that links from lessons to source files work.
    return [f"--notebook-dir={ROOT}", "--LabApp.default_url=/lab/tree/mine/contents.ipynb"]


def prepare_folder(folder: pathlib.Path, variables: dict[str, str]) -> list[str]:
    """Return JupyterLab's flags for the reader's own folder, and add to its environment."""
    # What Jupyter would write into the folder, or would share between folders, goes here.
    state = BUILD / "jupyter" / "folders" / hashlib.sha256(os.fsencode(folder)).hexdigest()[:16]
    variables.update(
        JUPYTER_CONFIG_PATH=str(HERE / "folder-config"),
        JUPYTERLAB_WORKSPACES_DIR=str(state / "workspaces"),
        JP_LSP_VIRTUAL_DIR=str(state / "documents"),
        NOTEBOOK_CHECKPOINTS=str(state / "checkpoints"),
    )
    print(f"Opening {folder}", flush=True)
    return [f"--notebook-dir={folder}"]


def main() -> None:
    folder = named_path()
    if folder and not folder.is_dir():
        sys.exit(f"{folder} is not a folder; name the folder that has your notebooks")
    install_first()
    write_settings()
    os.chdir(ROOT)
    variables = environment()
    flags = prepare_folder(folder, variables) if folder else prepare_lessons(variables)
    if not all(part.done() for part in later_parts()):
        print("JupyterLab opens now. Tab completion and the playground follow in a few minutes; see .build/install.log.", flush=True)
        with open(BUILD / "install.log", "w") as log:
            subprocess.Popen(["nice", sys.executable, HERE / "install.py"], env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    command = [str(PYTHON), "-m", "jupyterlab", *flags, "--LanguageServerManager.autodetect=False"]
    if os.geteuid() == 0:
        command.append("--allow-root")  # Jupyter refuses to run as root without this flag
    os.execve(command[0], command + sys.argv[1:], variables)


if __name__ == "__main__":
    main()
