"""A temporary PostgreSQL server on loopback. POSTGRES is its bin directory."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import time

PROGRAMS = pathlib.Path(os.environ["POSTGRES"])


class Postgres:
    """A database with logical replication. If the test runs as root, which PostgreSQL refuses, the server runs as the user `nobody`."""

    def __init__(self, port: int) -> None:
        self.port = port
        self._dir = pathlib.Path(tempfile.mkdtemp(prefix="judge-postgres-"))
        self._as: dict[str, object] = {}
        if os.geteuid() == 0:
            shutil.chown(self._dir, "nobody", "nogroup")
            self._as = {"user": "nobody", "group": "nogroup", "extra_groups": []}

    def __enter__(self) -> Postgres:
        data = self._dir / "data"
        subprocess.run([PROGRAMS / "initdb", "-D", data, "-U", "judge", "--auth=trust", "--no-sync"],  # type: ignore[call-overload]
                       cwd=self._dir, check=True, stdout=subprocess.DEVNULL, **self._as)
        settings = {"port": self.port, "listen_addresses": "127.0.0.1", "unix_socket_directories": self._dir, "wal_level": "logical"}
        command = [PROGRAMS / "postgres", "-D", data, *(word for name, value in settings.items() for word in ("-c", f"{name}={value}"))]
        with open(self._dir / "log", "wb") as log:
            self._process = subprocess.Popen(command, cwd=self._dir, stdout=log, stderr=log, **self._as)  # type: ignore[call-overload]
        deadline = time.monotonic() + 30
        while subprocess.run([PROGRAMS / "pg_isready", "-q", "-h", "127.0.0.1", "-p", str(self.port)]).returncode != 0:
            if time.monotonic() > deadline or self._process.poll() is not None:
                said = (self._dir / "log").read_text()
                self.__exit__()
                raise TimeoutError(f"PostgreSQL did not start; its log:\n{said}")
            time.sleep(0.1)
        return self

    def __exit__(self, *_: object) -> None:
        self._process.terminate()  # PostgreSQL waits for its clients to disconnect
        try:
            self._process.wait(5)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
        shutil.rmtree(self._dir, ignore_errors=True)

    def do(self, sql: str) -> None:
        """Run SQL statements, each in its own transaction."""
        subprocess.run(
            [PROGRAMS / "psql", "-q", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(self.port), "-U", "judge", "-d", "postgres"],
            input=sql, text=True, check=True
        )
