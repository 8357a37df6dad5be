"""Installs the programs that client tests declare. The arguments select the tests, as for pytest.

The standard output has only the names of this workspace's programs that the caller must build.
"""

import contextlib
import io
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

import programs

HERE = pathlib.Path(__file__).parent
ROOT = HERE.parents[1]


class Declarations:
    """A plug-in of pytest that gathers the programs of the selected tests."""

    def pytest_collection_finish(self, session):
        self.names = sorted({name for item in session.items for name in programs.declared(item)})


def run(*command, cwd=ROOT):
    if subprocess.run(command, cwd=cwd, stdout=sys.stderr).returncode != 0:
        sys.exit(f"failed: {' '.join(map(str, command))}")


def install_in_cache(source, folder):
    """Fills `folder` anew, unless it has a complete installation of the same packages."""
    wanted = (HERE / source.pip).read_text() if source.pip else source.conda or source.unpacked
    stamp = folder / "installed"
    if not wanted or (stamp.exists() and stamp.read_text() == wanted):
        return
    shutil.rmtree(folder, ignore_errors=True)
    if source.conda:
        run("micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", source.conda)
    elif source.pip:
        run(sys.executable, "-m", "venv", folder)
        run(folder / "bin/pip", "install", "-q", "-r", HERE / source.pip)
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
    run("deploy/packages", "--no-services", *sorted({name for source in sources.values() for name in source.debian.split()}))
    for name, source in sources.items():
        if source.with_libraries:
            run("deploy/packages", "--no-services", *sorted(libraries(source)))
        install_in_cache(source, programs.folder(name))
        if source.script:
            run("bash", "-c", source.script)
        if source.is_built:
            print(name)


if __name__ == "__main__":
    main()
