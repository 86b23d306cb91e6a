"""Tests of Go's installation, from a module proxy in a directory. Run them with: make test-kernel"""

import contextlib
import io
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import unittest
import zipfile
from unittest import mock

import toolchain

VERSION = "v0.0.1-go1.0.linux-amd64"


class ToolchainTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir = pathlib.Path(directory.name, "a directory")
        self.goroot = self.dir / "build" / "go"
        self.proxy, self.checksum = self.publish("proxy", "the compiler")

    def publish(self, name, program):
        versions = self.dir / name / toolchain.MODULE / "@v"
        versions.mkdir(parents=True)
        with zipfile.ZipFile(versions / f"{VERSION}.zip", "w") as archive:
            archive.writestr(f"{toolchain.MODULE}@{VERSION}/bin/go", program)
            archive.writestr(f"{toolchain.MODULE}@{VERSION}/src/_go.mod", "module std")
            return (self.dir / name).as_uri(), toolchain.module_checksum(archive)

    def install(self, proxies):
        toolchain.install(proxies, VERSION, self.checksum, self.goroot)

    def test_proxy_lists(self):
        for form in ("{0}", "{0}/,off", "{0}/absent, {0}", "broken://|{0}"):
            with self.subTest(form):
                self.install(form.format(self.proxy))
                self.assertTrue(os.access(self.goroot / "bin" / "go", os.X_OK))
                self.assertEqual((self.goroot / "src" / "go.mod").read_text(), "module std")

    def test_proxy_with_spaces(self):
        self.install(f" , file://{self.dir}/absent , file://{self.dir}/proxy ")
        self.assertEqual((self.goroot / "bin" / "go").read_text(), "the compiler")

    def test_progress_of_a_download_that_ends_early(self):
        response = io.BytesIO(bytes(12_000_000))
        response.headers = {"Content-Length": "70000000"}

        with contextlib.redirect_stdout(io.StringIO()) as out:
            with self.assertRaisesRegex(OSError, "after 12000000 of 70000000 bytes"):
                toolchain.save(response, self.dir / "go.zip")
        self.assertEqual(out.getvalue(), "  10 MB\n  12 MB\n")

    def test_interrupt_is_quiet(self):
        program = (
            "import toolchain, unittest.mock as mock;"
            "toolchain.install = mock.Mock(side_effect=KeyboardInterrupt);"
            "toolchain.main()"
        )
        p = subprocess.run([sys.executable, "-c", program], cwd=toolchain.HERE, capture_output=True)
        self.assertEqual((p.returncode, p.stderr), (-signal.SIGINT, b""))

    def test_failure_changes_nothing(self):
        self.install(self.proxy)
        altered, _ = self.publish("altered", "another program")

        for proxies, message in (
            (altered, "checksum"),
            (f"off,{self.proxy}", "turned off"),
            (f"broken://,{self.proxy}", "check GOPROXY"),
        ):
            with self.subTest(proxies):
                self.assertRaisesRegex(toolchain.Failed, message, self.install, proxies)
                self.assertEqual((self.goroot / "bin" / "go").read_text(), "the compiler")
                self.assertEqual(os.listdir(self.goroot.parent), ["go"])

    def test_saved_proxy(self):
        (self.dir / "env").write_text("GOFLAGS=-v\nGOPROXY=saved\n")
        for variable, want in (("", "saved"), ("off", "off")):
            with mock.patch.dict(os.environ, GOENV=str(self.dir / "env"), GOPROXY=variable):
                self.assertEqual(toolchain.configured_proxies(), want)

    def test_toolchain_of_go_mod_is_pinned(self):
        for system in ("linux", "darwin"):
            for machine in ("x86_64", "aarch64", "arm64"):
                self.assertRegex(toolchain.pinned(system, machine)[1], "^h1:")
