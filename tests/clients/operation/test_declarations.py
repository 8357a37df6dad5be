"""Tests that a test can use only the programs that it declares. Every machine that builds has gcc."""

import subprocess

import pytest

import programs
from conftest import needs

pytestmark = pytest.mark.tier("default", "any_driver")


def through_a_shell():
    return subprocess.run("echo 'int main() {}' | gcc -x c -o /dev/null -", shell=True).returncode


def test_an_undeclared_program_is_missing():
    assert through_a_shell() == 127
    for program in ("gcc", "/usr/bin/gcc", "make", programs.CACHE / "tools/age/bin/age"):
        with pytest.raises(FileNotFoundError):
            subprocess.run([program, "--version"])
    with pytest.raises(FileNotFoundError, match="without declaring"):
        subprocess.run(["gcc", "--version"], env={"PATH": "/usr/bin"})
    with pytest.raises(FileNotFoundError, match="without declaring"):
        programs.require("roundcube")


@needs("gcc")
def test_a_declared_program_finds_its_dependencies():
    assert through_a_shell() == 0


@pytest.fixture
@programs.fixture_needs("gcc")
def compiled():
    return through_a_shell()


def test_a_fixture_declares_for_its_tests(compiled):
    assert compiled == through_a_shell() == 0
