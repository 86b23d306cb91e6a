"""Installs the toolchain that go.mod names into .build/go, without needing a go command.

The Go team publishes each release as the module golang.org/toolchain. It is downloaded through
GOPROXY and verified against toolchain.sum, which has the format of go.sum.
"""

import base64
import hashlib
import http.client
import os
import pathlib
import platform
import re
import shutil
import signal
import ssl
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
MODULE = "golang.org/toolchain"
MEGABYTE = 1_000_000


class Failed(Exception):
    """Go could not be installed; the message says why."""


def pinned(system: str, machine: str) -> tuple[str, str]:
    """Return the module's version and checksum for a platform."""
    (release,) = re.findall(r"(?m)^toolchain (\S+)", (ROOT / "go.mod").read_text("utf-8"))
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)
    wanted = f"v0.0.1-{release}.{system}-{architecture}"

    for line in (HERE / "toolchain.sum").read_text().splitlines():
        _, version, checksum = line.split()
        if version == wanted:
            return version, checksum
    raise Failed(f"toolchain.sum has no checksum for {release} on {system}/{architecture}")


def configured_proxies() -> str:
    """Return GOPROXY from the environment or from the file of "go env -w", or else its default."""
    if proxies := os.environ.get("GOPROXY"):
        return proxies

    config = os.environ.get("XDG_CONFIG_HOME") or "~/.config"
    if sys.platform == "darwin":
        config = "~/Library/Application Support"
    file = os.environ.get("GOENV") or os.path.expanduser(f"{config}/go/env")
    if os.path.isfile(file):
        if saved := re.search(r"(?m)^GOPROXY=(.+)", pathlib.Path(file).read_text("utf-8")):
            return saved[1]
    return "https://proxy.golang.org,direct"


def fetch(address: str, target: pathlib.Path) -> None:
    """Download a file. A user and password in the address are sent, but never printed."""
    url = urllib.parse.urlsplit(address if "://" in address else "https://" + address)
    login, _, host = url.netloc.rpartition("@")
    path = url.path.replace(" ", "%20")
    request = urllib.request.Request(url._replace(netloc=host, path=path).geturl())
    if login:
        secret = urllib.parse.unquote_to_bytes(f"{url.username}:{url.password or ''}")
        request.add_unredirected_header("Authorization", "Basic " + base64.b64encode(secret).decode())

    context = ssl.create_default_context()
    if sys.platform == "darwin":  # the installer from python.org sets up no certificates
        context.load_verify_locations("/etc/ssl/cert.pem")

    print(f"downloading the Go team's build (70 MB, once): {request.full_url}", flush=True)
    with urllib.request.urlopen(request, timeout=60, context=context) as response:
        save(response, target)


def save(response: http.client.HTTPResponse, target: pathlib.Path) -> None:
    """Write a response's body to a file. Show every megabyte on a terminal, or else every tenth."""
    live = sys.stdout.isatty()
    step = MEGABYTE if live else 10 * MEGABYTE
    received = 0
    with target.open("wb") as file:
        while chunk := response.read(step):
            file.write(chunk)
            received += len(chunk)
            print(f"{received // MEGABYTE:4} MB", end="\r" if live else "\n", flush=True)

    # A read with a size does not report a connection that closed early.
    expected = response.headers.get("Content-Length", "")
    if expected.isdecimal() and received < int(expected):
        raise OSError(f"the download ended after {received} of {expected} bytes")


def download(proxies: str, version: str, target: pathlib.Path) -> None:
    """Try the proxies as Go does: after a comma if the module is absent, after | on any error."""
    problem = "downloads are turned off"
    for entry, separator in re.findall(r"([^,|\s][^,|]*)([,|]?)", proxies):
        proxy = entry.rstrip()
        if proxy == "off":
            break
        base = "https://go.dev/dl/mod" if proxy == "direct" else proxy.rstrip("/")

        try:
            fetch(f"{base}/{MODULE}/@v/{version}.zip", target)
            return
        except (OSError, ValueError, http.client.HTTPException) as e:
            problem = str(e)
            if separator != "|" and not is_not_found(e):
                break
    raise Failed(f"{problem}; check GOPROXY and the network")


def is_not_found(e: Exception) -> bool:
    if isinstance(e, urllib.error.HTTPError):
        return e.code in (404, 410)
    return isinstance(e, urllib.error.URLError) and isinstance(e.reason, FileNotFoundError)


def module_checksum(archive: zipfile.ZipFile) -> str:
    """Return the checksum that go.sum would have. A proxy that repacks the files keeps it."""
    listing = hashlib.sha256()
    for name in sorted(archive.namelist()):
        listing.update(f"{hashlib.sha256(archive.read(name)).hexdigest()}  {name}\n".encode())
    return "h1:" + base64.b64encode(listing.digest()).decode()


def install(proxies: str, version: str, checksum: str, goroot: pathlib.Path) -> None:
    """Replace goroot with a verified toolchain. A failed download leaves it unchanged."""
    goroot.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=goroot.parent) as directory:
        work = pathlib.Path(directory)
        download(proxies, version, work / "go.zip")

        with zipfile.ZipFile(work / "go.zip") as archive:
            found = module_checksum(archive)
            if found != checksum:
                raise Failed(f"the download has the checksum {found}, not {checksum}; check GOPROXY")
            archive.extractall(work)

        # A module can hold neither file modes nor the go.mod of another module.
        new = work / f"{MODULE}@{version}"
        for pattern in ("bin/*", "pkg/tool/*/*", "lib/wasm/go_*_exec"):
            for program in new.glob(pattern):
                program.chmod(0o755)
        for file in list(new.rglob("_go.mod")):
            shutil.copy(file, file.with_name("go.mod"))

        if os.path.lexists(goroot):
            goroot.rename(work / "old")
        new.rename(goroot)


def main() -> None:
    try:
        version, checksum = pinned(sys.platform, platform.machine())
        install(configured_proxies(), version, checksum, ROOT / ".build" / "go")
    except (Failed, OSError) as e:
        sys.exit(f"cannot install Go: {e}")
    except zipfile.BadZipFile as e:
        sys.exit(f"cannot install Go: the download is corrupt ({e}); check GOPROXY")
    except KeyboardInterrupt:
        # End by the signal, without a traceback. After an ordinary exit, bash would continue.
        signal.signal(signal.SIGINT, signal.SIG_DFL)
        signal.raise_signal(signal.SIGINT)


if __name__ == "__main__":
    main()
