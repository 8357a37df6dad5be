"""Installs the programs that client tests declare. The arguments select the tests, as for pytest.

The standard output has only the names of this workspace's programs that the caller must build.
"""

import contextlib
import io
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

import pytest

import programs
from machines import has_namespaces

CLIENTS = pathlib.Path(__file__).parents[1]
ROOT = CLIENTS.parents[1]
DEBIAN = "[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] http://deb.debian.org/debian"


class Declarations:
    """A plug-in of pytest that gathers the programs of the selected tests."""

    def pytest_collection_finish(self, session):
        self.names = sorted({name for item in session.items for name in programs.declared(item)})


def run(*command, cwd=ROOT):
    if subprocess.run(command, cwd=cwd, stdout=sys.stderr).returncode != 0:
        sys.exit(f"failed: {' '.join(map(str, command))}")


def unpack_from_release(source, folder):
    """Unpacks packages of another Debian release. The command of each runs with that release's libraries."""
    with tempfile.TemporaryDirectory() as name:
        state = pathlib.Path(name)
        for path in state / "lists/partial", state / "archives/partial", folder / "bin":
            path.mkdir(parents=True)
        (state / "status").touch()
        (state / "sources.list").write_text(f"deb {DEBIAN} {source.release} main\n")
        # With a state of its own, APT takes every dependency for missing, and leaves the system alone.
        settings = {"Dir::Etc::SourceList": state / "sources.list", "Dir::Etc::SourceParts": "-", "Dir::Cache": state,
                    "Dir::State::Lists": state / "lists", "Dir::State::Status": state / "status", "Acquire::Languages": "none",
                    "APT::Sandbox::User": "root"}
        apt = ["apt-get", "-qq", *(f"-o{key}={value}" for key, value in settings.items())]
        run(*apt, "update")
        run(*apt, "install", "--download-only", "--no-install-recommends", *source.unpacked.split())
        for package in (state / "archives").glob("*.deb"):
            run("dpkg-deb", "-x", package, folder)
    loader = next(folder.glob("usr/lib/*-linux-*/ld-linux*"))
    for name in source.unpacked.split():
        command = shlex.join(map(str, [loader, "--library-path", loader.parent, folder / "usr/bin" / name]))
        (folder / "bin" / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (folder / "bin" / name).chmod(0o755)


def install_in_cache(source, folder):
    """Fills `folder` anew, unless it has a complete installation of the same packages."""
    packages = source.conda or source.system or f"{source.unpacked} {source.release}".strip()
    wanted = (CLIENTS / source.pip).read_text() if source.pip else packages
    stamp = folder / "installed"
    if not wanted or (stamp.exists() and stamp.read_text() == wanted):
        return
    if source.system and not has_namespaces():
        # The tests that need the system are then skipped.
        return
    shutil.rmtree(folder, ignore_errors=True)
    if source.conda:
        run("micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", *source.conda.split())
    elif source.system:
        # The mounts of debootstrap must not outlast it, because the folder may be deleted.
        folder.mkdir(parents=True)
        run("unshare", "--mount", "debootstrap", "--variant=minbase", source.system, folder / "root")
    elif source.pip:
        run(sys.executable, "-m", "venv", folder)
        run(folder / "bin/pip", "install", "-q", "-r", CLIENTS / source.pip)
    elif source.release:
        unpack_from_release(source, folder)
    else:
        folder.mkdir(parents=True)
        run("apt-get", "download", "-qq", *source.unpacked.split(), cwd=folder)
        for package in list(folder.glob("*.deb")):
            run("dpkg-deb", "-x", package, folder)
            package.unlink()
    stamp.write_text(wanted)


def libraries(source):
    """Returns the packages with the libraries that unpacked packages need. Of alternatives, the first is taken."""
    command = ["apt-cache", "-o", "APT::Cache::ShowOnlyFirstOr=1", "depends", "--important", *source.unpacked.split()]
    if subprocess.run(command, capture_output=True).returncode != 0:
        run("apt-get", "update", "-qq")
    return set(re.findall(r": (lib\S+)", subprocess.run(command, capture_output=True, text=True, check=True).stdout))


def main():
    declarations = Declarations()
    with contextlib.redirect_stdout(io.StringIO()) as output:
        status = pytest.main(["--collect-only", "-qq", *sys.argv[1:]], plugins=[declarations])
    if status != 0:
        sys.exit(output.getvalue().strip() or "no test was selected")
    sources = {name: programs.SOURCES[name] for name in declarations.names}
    run("deploy/lib/packages", "--no-services", *sorted({name for source in sources.values() for name in source.debian.split()}))
    for name, source in sources.items():
        if source.with_libraries:
            run("deploy/lib/packages", "--no-services", *sorted(libraries(source)))
        install_in_cache(source, programs.folder(name))
        if source.script:
            run("bash", "-c", source.script)
        if source.is_built:
            print(name)


if __name__ == "__main__":
    main()
