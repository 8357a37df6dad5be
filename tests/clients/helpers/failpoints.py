"""Activates failpoints. The release binary has none, so a test that needs them is skipped there."""

import contextlib
import functools
import pathlib
import shutil

import pytest

from nodes import PROGRAM, STOP_SECONDS_MAX


@functools.cache
def has_failpoints():
    return b"FAILPOINTS" in pathlib.Path(shutil.which(PROGRAM)).read_bytes()


def require_failpoints():
    if not has_failpoints():
        pytest.skip("the program was built without failpoints")


@contextlib.contextmanager
def with_failpoints(node, actions, prefix="job", status=0):
    """Runs a node with a failpoint action for each named job. Unlike `Node.stop`, it allows panics."""
    require_failpoints()
    node.environment = {"FAILPOINTS": ";".join(f"{prefix}::{name}={action}" for name, action in actions.items()),
                        "RUST_BACKTRACE": "0"}
    try:
        yield node.start()
        node.terminate()
        assert node.process.wait(STOP_SECONDS_MAX) == status, node.log()
    finally:
        if node.runs:
            node.kill()
