"""Runs each example in this directory against a fresh broker.

    python3 engine/examples/run.py [go] [python] [node] [java]

By default it runs all whose toolchain is installed. The clients are installed into .build/examples.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = ROOT / ".build" / "examples"
PYTHON = BUILD / "python" / "bin" / "python"

NEEDS = {"go": ["go"], "python": ["python3"], "node": ["node", "npm"], "java": ["javac", "mvn"]}

POM = """\
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>example</groupId><artifactId>flights</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.4.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.20</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.20</version></dependency>
  </dependencies>
</project>
"""


def run(*command: str | pathlib.Path, **variables: str) -> None:
    """Run a command, quietly unless it fails."""
    done = subprocess.run(command, cwd=ROOT, env={**os.environ, **variables}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))}\n{done.stdout}")


def prepare(language: str) -> tuple[list[str | pathlib.Path], dict[str, str]]:
    """Install a language's client. Returns the command that runs its example, and its environment."""
    if language == "go":
        program = BUILD / "flights"
        run("go", "build", "-o", program, "./engine/examples")
        return [program], {}
    if language == "python":
        if not PYTHON.exists():
            run("python3", "-m", "venv", BUILD / "python")
        run(PYTHON, "-m", "pip", "install", "--quiet", "confluent-kafka==2.17.0")
        return [PYTHON, HERE / "flights.py"], {}
    if language == "node":
        modules = BUILD / "node" / "node_modules"
        if not modules.exists():
            run("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", BUILD / "node", "kafkajs@2.2.4")
        # KafkaJS 2.2.4 sets a timer in the past when it has no requests queued.
        node: list[str | pathlib.Path] = ["node", "--disable-warning=TimeoutNegativeWarning", HERE / "flights.js"]
        return node, {"NODE_PATH": str(modules), "KAFKAJS_NO_PARTITIONER_WARNING": "1"}
    jars = BUILD / "java"
    shutil.rmtree(jars, ignore_errors=True)  # it may hold other versions
    (BUILD / "pom.xml").write_text(POM)
    run("mvn", "-q", "-B", "-f", BUILD / "pom.xml", "dependency:copy-dependencies", f"-DoutputDirectory={jars}")
    return ["java", "-cp", f"{jars}/*", HERE / "Flights.java"], {}


def main() -> None:
    languages = sys.argv[1:] or [name for name, tools in NEEDS.items() if all(map(shutil.which, tools))]
    if unknown := set(languages) - NEEDS.keys():
        sys.exit(f"no example for {', '.join(sorted(unknown))}; choose from: {', '.join(NEEDS)}")
    BUILD.mkdir(parents=True, exist_ok=True)
    run("go", "build", "-o", BUILD / "logbook", "./engine/cmd/logbook")
    failed = 0
    for language in languages:
        command, variables = prepare(language)
        with subprocess.Popen([BUILD / "logbook", "test-server"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as broker:
            assert broker.stdin is not None and broker.stdout is not None
            address = json.loads(broker.stdout.readline())["bootstrap_servers"]
            try:
                done = subprocess.run(
                    [*command, address], env={**os.environ, **variables}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=90
                )
                output = done.stdout
                lines = [line for line in output.splitlines() if not line.startswith("{")]  # kafkajs logs in JSON
                passed = done.returncode == 0 and lines == ["stored at offset 0", "DTW is delayed"]
            except subprocess.TimeoutExpired as e:
                output, passed = f"timed out after 90 s; output: {e.stdout!r}\n", False
            broker.stdin.close()
        print(f"--- {'PASS' if passed else 'FAIL'}: {language}", flush=True)
        if not passed:
            failed += 1
            print(output)
    sys.exit(1 if failed else 0)


if __name__ == "__main__":
    main()
