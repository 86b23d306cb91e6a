"""Tests the workspace of cells through bin/go, with a module proxy on disk. kernel_test.py tests it in a running kernel."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
VERSIONS = ["v1.0.0", "v1.0.1", "v1.0.10", "v1.1.0"]
PINNED = "example.com/a v1.0.10", "example.com/a/nested v1.0.10", "example.com/b v1.0.10"


def write_module(directory, name, *required, rest=""):
    directory.mkdir(parents=True, exist_ok=True)
    requirements = "".join(f"require {line}\n" for line in required)
    (directory / "go.mod").write_text(f"module {name}\n\ngo 1.24\n\n{requirements}{rest}\n")


def publish(proxy, module, versions, required=""):
    directory = proxy / module / "@v"
    directory.mkdir(parents=True)
    (directory / "list").write_text("\n".join(versions))
    (directory / "abcdef123456.info").write_text(json.dumps({"Version": versions[0]}))
    for version in versions:
        mod = f"module {module}\n\ngo 1.24\n\n{required}\n"
        (directory / f"{version}.info").write_text(json.dumps({"Version": version}))
        (directory / f"{version}.mod").write_text(mod)
        with zipfile.ZipFile(directory / f"{version}.zip", "w") as archive:
            archive.writestr(f"{module}@{version}/go.mod", mod)
            archive.writestr(f"{module}@{version}/pkg/pkg.go", "package pkg\n")


class WorkspaceTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name).resolve()
        for name in ("a", "a/nested", "b", "free", "fork"):
            publish(self.dir / "proxy", f"example.com/{name}", VERSIONS)
        publish(self.dir / "proxy", "example.com/raiser", ["v1.0.0"], "require example.com/free v1.1.0")

        self.project = project = self.dir / "the project"
        write_module(project, "logbook", *PINNED)
        shutil.copytree(HERE / "bin", project / "notebooks" / "kernel" / "bin")
        shutil.copy(HERE / "workspace.py", project / "notebooks" / "kernel")
        (project / ".build" / "venv" / "bin").mkdir(parents=True)
        (project / ".build" / "venv" / "bin" / "python").symlink_to(sys.executable)

        self.kernel = self.dir / "gonb_1"
        self.kernel.mkdir()
        self.env = {
            **os.environ,
            "PATH": os.pathsep.join([str(project / "notebooks" / "kernel" / "bin"), os.environ["PATH"]]),
            "LOGBOOK_GO": shutil.which("go"),
            "GONB_TMP_DIR": str(self.kernel),
            "GOPROXY": (self.dir / "proxy").as_uri(),
            "GOSUMDB": "off",
            "GOMODCACHE": str(self.dir / "cache"),
            "GOFLAGS": "-modcacherw -mod=readonly",
            "GOTOOLCHAIN": "local",
        }
        self.reset()

    def shell(self, command, status=0):
        done = subprocess.run(["bash", "-c", command], cwd=self.kernel, env=self.env, capture_output=True, text=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def reset(self):
        self.shell("rm -f go.mod && go mod init gonb_1")

    def assert_no_note(self, command):
        self.assertNotIn("note:", self.shell(command).stderr, command)

    def assert_note(self, command, differences):
        """Check the note, follow its advice, and check that the command then prints none."""
        (note,) = [line for line in self.shell(command).stderr.splitlines() if not line.startswith("go: ")]
        text, advice = note.split("; to override the workspace, run: !*")
        self.assertEqual(text.replace("example.com/", ""), f"note: cells use {differences}", command)
        self.assert_no_note(advice)
        self.assert_no_note(command)

    def versions(self, *modules):
        """Return what cells get for modules of example.com."""
        template = "{{with .Replace}}{{or .Version .Path}}{{else}}{{.Version}}{{end}}"
        paths = " ".join(f"example.com/{module}" for module in modules)
        return " ".join(self.shell(f"go list -m -f '{template}' {paths}").stdout.split())

    def test_get_gives_that_version(self):
        for args, want in {
            "example.com/a@v1.0.1": "v1.0.1 v1.0.10 v1.0.10",
            "-t -v example.com/a/pkg@v1.0.0": "v1.0.0 v1.0.10 v1.0.10",
            "example.com/b/...@v1.0.0": "v1.0.10 v1.0.10 v1.0.0",
            "example.com/a/nested/pkg@v1.0.0": "v1.0.10 v1.0.0 v1.0.10",
            "example.com/a@abcdef123456": "v1.0.0 v1.0.10 v1.0.10",
            "'example.com/a@<v1.0.10'": "v1.0.1 v1.0.10 v1.0.10",
            "example.com/b@v1.0.1 example.com/free@v1.0.0 example.com/a@v1.0.0": "v1.0.0 v1.0.10 v1.0.1",
        }.items():
            self.reset()
            self.assert_no_note(f"go get {args}")
            self.assertEqual(self.versions("a", "a/nested", "b"), want, args)

    def test_later_get_supersedes_a_choice(self):
        for command, want in [
            ("go get example.com/a@v1.0.0", "v1.0.0"),
            ("go get example.com/free@v1.0.0 go@1.26.0", "v1.0.0"),
            ("go get example.com/a@v1.0.1", "v1.0.1"),
            ("go get example.com/a@latest", "v1.1.0"),
            ("go get example.com/a@v1.0.0 && go get example.com/a", "v1.1.0"),
            ("go get example.com/a@v1.0.0 && go get example.com/a@none", "v1.0.10"),
            ("go get example.com/a@v1.0.0 && rm go.mod && go mod init gonb_1", "v1.0.10"),
            ("go work edit -replace example.com/a=example.com/a@v1.0.0 && go get example.com/a@v1.0.1", "v1.0.1"),
            ("go mod edit -replace example.com/a=example.com/a@v1.0.0 && go get example.com/a@v1.1.0", "v1.1.0"),
        ]:
            self.assert_no_note(command)
            self.assertEqual(self.versions("a"), want, command)

    def test_fork_or_directory_wins_over_a_choice(self):
        self.shell("go work edit -replace example.com/free=example.com/fork@v1.0.0 && go get example.com/free@v1.0.1")
        self.assertEqual(self.versions("free"), "v1.0.0")

        write_module(self.dir / "a", "example.com/a")
        self.shell("go get example.com/a@v1.0.0 && go mod edit -replace example.com/a=../a")
        self.assertEqual(self.versions("a"), "../a")
        self.shell("go get example.com/a@v1.0.1")
        self.assertEqual(self.versions("a"), "../a")

    def test_use(self):
        app = self.dir / "my apps" / "app"
        required = "example.com/a v1.0.1", "example.com/free v1.0.0", "example.com/b v1.0.0 // indirect", "logbook v0.0.0"
        write_module(app, "example.com/app", *required, rest='replace logbook => "../../the project"')
        (self.dir / "link").symlink_to(app)
        for command in (
            f"go work use '{app}/'",
            "go work use . '../my apps/app'",
            "go work use -r '../my apps'",
            "go work use ../link",
            "go -C '../my apps' work use app",
        ):
            self.reset()
            self.assert_note(command, "a v1.0.10 instead of v1.0.1")

        self.assertIn("a v1.0.10 instead of v1.0.1", self.shell(f"go work init '{app}'").stderr)
        write_module(self.dir / "other", "example.com/other", "example.com/b v1.1.0")
        self.assert_no_note("go work use ../other '../the project' '../my apps'")

    def test_use_with_conflicting_requirements(self):
        write_module(self.dir / "one", "example.com/one", "example.com/a v1.0.1")
        write_module(self.dir / "two", "example.com/two", "example.com/a v1.0.0")
        self.assert_note("go work use ../one ../two", "a v1.0.10 instead of v1.0.0 or v1.0.1")

    def test_use_with_a_replacement(self):
        write_module(self.dir / "my b", "example.com/b")
        write_module(self.dir / "one", "example.com/one", "example.com/a v1.0.1", rest="replace example.com/a => example.com/a v1.0.0")
        write_module(self.dir / "two", "example.com/two", "example.com/b v1.0.1", rest='replace example.com/b v1.0.1 => "../my b"')
        self.assert_no_note("go work use ../one")
        self.assert_note("go work use ../two", f"b v1.0.10 instead of {self.dir}/my b")

    def test_use_keeps_a_choice(self):
        write_module(self.dir / "app", "example.com/app", "example.com/free v1.0.1")
        self.shell("go get example.com/free@v1.0.0")
        self.assert_note("go work use ../app", "free v1.0.0 instead of v1.0.1")
        self.assertEqual(self.versions("free"), "v1.0.1")

    def test_module_with_a_private_logbook(self):
        private = "replace logbook => example.com/private v1.0.0"
        for version in ("v0.0.0", "v1.5.0"):
            write_module(self.dir / "app", "example.com/app", f"logbook {version}", rest=private)
            for command in ("go work use ../app", "go work init ../app"):
                self.reset()
                self.assert_no_note(command)
                self.shell("go list -m all")

    def adopt(self, directory):
        """Start a kernel as make notebook DIR=directory does, and return the modules of its workspace."""
        directory.mkdir(parents=True, exist_ok=True)
        self.env["NOTEBOOK_MODULE_DIR"] = str(directory)
        self.reset()
        return sorted(set(self.shell("go list -m").stdout.split()) - {"gonb_1", "logbook"})

    def test_adopt(self):
        repo = self.dir / "a $repo's [copy]"
        write_module(repo / "app", "example.com/app", "logbook v0.0.0", rest="replace logbook => example.com/private v1.0.0")
        write_module(repo / "app" / "nested", "example.com/nested")
        write_module(repo / "lib", "example.com/lib", "example.com/free v1.0.0")
        write_module(repo / "clone", "logbook")
        write_module(repo / "free", "example.com/free")
        self.assertEqual(self.adopt(repo), [])
        self.assertEqual(self.adopt(self.project / "mine"), [])
        self.assertEqual(self.adopt(repo / "clone"), [])
        self.assertEqual(self.adopt(repo / "app" / "notes"), ["example.com/app"])
        self.shell("go list -m all")
        self.shell("go work init")
        self.assertIn("example.com/app", self.shell("go list -m").stdout)

        (repo / "go.work").write_text("go 1.24\nuse (\n./app\n./lib\n./clone\n)\nreplace example.com/free => ./free\n")
        before = sorted(repo.rglob("*"))
        self.assertEqual(self.adopt(repo / "app" / "nested"), ["example.com/nested"])
        self.assertEqual(self.adopt(repo / "app"), ["example.com/app", "example.com/lib"])
        self.assertEqual(self.versions("free"), str(repo / "free"))
        self.assertEqual(sorted(repo.rglob("*")), before)

    def test_adopt_leaves_out_a_module_that_would_break_every_cell(self):
        app = self.dir / "app"
        for rest, error in {
            "misspelt": "unknown directive: misspelt",
            "require example.com/absent v1.0.0": "example.com/absent",
            "toolchain 1": "invalid toolchain",
        }.items():
            write_module(app, "example.com/app", rest=rest)
            self.assertEqual(self.adopt(app), [])
            self.assertRegex((self.kernel / "note.txt").read_text(), f"^note: cells run without .*{error}.*\n$")
            self.assertRegex((self.kernel / "left-out.txt").read_text(), "^example.com/app\ncells run without")

        write_module(app, "example.com/app")
        self.assertEqual(self.adopt(app), ["example.com/app"])
        self.assertEqual(list(self.kernel.glob("*.txt")), [])

    def test_status_and_output_are_those_of_go(self):
        for args, status in {"get example.com/a@v1.0.2": 1, "get -unknown": 2, "work use ../proxy/example.com/a/@v/list": 1}.items():
            got = self.shell(f"go {args}", status)
            want = self.shell(f'GOWORK="$PWD/logbook.work" "$LOGBOOK_GO" {args}', status)
            self.assertEqual((got.stdout, got.stderr), (want.stdout, want.stderr))

        write_module(self.dir / "app", "example.com/app", "example.com/absent v1.0.0")
        self.assertEqual(self.shell("go work use ../app").stderr, "")

    def test_interrupt_reaches_go(self):
        slow = self.dir / "slow-go"
        slow.write_text("#!/bin/sh\necho started\nexec sleep 600\n")
        slow.chmod(0o755)
        env = {**self.env, "LOGBOOK_GO": str(slow)}
        with subprocess.Popen(["bash", "-c", "go get example.com/a@v1.0.0"], cwd=self.kernel, env=env, stdout=subprocess.PIPE) as shell:
            shell.stdout.readline()
            shell.send_signal(signal.SIGINT)
            shell.communicate(timeout=60)  # until every process has closed the pipe
        self.assertEqual(shell.returncode, -signal.SIGINT)


if __name__ == "__main__":
    unittest.main()
