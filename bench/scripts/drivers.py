"""The parts that the benchmarks in Python share."""

import concurrent.futures
import contextlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/clients/helpers"))
from api import local  # noqa: E402
from nodes import PROGRAM  # noqa: E402

BENCH = os.environ.get("ESTAFETTE_BENCH") or pathlib.Path(shutil.which(PROGRAM) or PROGRAM).with_name("estafette-bench")
COMMAND_SECONDS_MAX = 900
THREADS_MAX = 64
MIB = 2**20
STARTED = time.monotonic()


def progress(text):
    print(f"[{time.monotonic() - STARTED:.0f} s] {text}", file=sys.stderr, flush=True)


def shown(figure):
    return "" if figure is None else f"{figure:,.0f}" if figure >= 100 else f"{figure:.3g}"


def table(title, header, rows):
    """Prints a Markdown table."""
    lines = [header, ["---"] + ["---:"] * (len(header) - 1), *rows]
    print(f"\n{title}\n", *("| " + " | ".join(map(str, line)) + " |" for line in lines), sep="\n", flush=True)


def run(*command):
    """Runs a command that must succeed, and returns its output."""
    done = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=COMMAND_SECONDS_MAX)
    if done.returncode:
        sys.exit(f"{' '.join(map(str, command[:3]))} has failed:\n{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def cli(node, *arguments):
    return run(PROGRAM, *arguments, "--data", node.data)


def post(node, path, body=None):
    status, answer = local(node, "POST", "/api/v1" + path, body)
    assert status < 300, answer


def in_parallel(function, items, threads=THREADS_MAX):
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        return list(pool.map(function, items))


def builds(baselines):
    """Returns the programs to compare, by the titles of their columns."""
    return {"Estafette": PROGRAM} | {f"baseline {number}": program for number, program in enumerate(baselines, 1)}


def wait_until(condition, seconds, interval=0.2):
    """Returns the seconds until `condition` held, or None if it did not hold within `seconds`."""
    start = time.monotonic()
    while not condition():
        if time.monotonic() - start > seconds:
            return None
        time.sleep(interval)
    return time.monotonic() - start


@contextlib.contextmanager
def scratch_folder():
    """Yields a temporary directory that the users of Dovecot and Postfix can enter."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        yield pathlib.Path(folder)


@contextlib.contextmanager
def running(server):
    """Runs a node or a cluster. After a failure, prints the end of its log."""
    try:
        yield server.start()
    except BaseException:
        for node in server.nodes:
            if node.process:
                print(node.log()[-3000:], file=sys.stderr)
                node.kill()
        raise
    server.stop()
