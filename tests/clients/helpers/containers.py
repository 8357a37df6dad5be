"""Builds the container image, and prepares a machine on which container engines can run.

No registry is needed: debootstrap supplies the base image, and the program under test replaces the
stages that compile. Containers get no cgroups, so their limits on memory and CPU have no effect.
"""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import programs
from machines import Machine, skip_without_namespaces

ROOT = pathlib.Path(__file__).parents[3]
BASE_IMAGE = "docker.io/library/debian:bookworm-slim"
IMAGE = "docker.io/library/estafette"
# What `Host` and `Images` use.
PROGRAMS = ("buildah", "containerd", "crun", "debian-system", "git", "ip", "mount", "sysctl")
BUILD_SECONDS_MAX = 600
# The kubelet and Docker would write these values, which apply to the whole kernel. They find files instead.
GLOBAL_SYSCTLS = {
    "vm/overcommit_memory": 1,
    "vm/panic_on_oom": 0,
    "kernel/panic": 10,
    "kernel/panic_on_oops": 1,
    "kernel/keys/root_maxkeys": 1_000_000,
    "kernel/keys/root_maxbytes": 25_000_000,
}
RUNTIME = "/usr/local/bin/crun-without-cgroups"


def previous_release(folder):
    """Unpacks the folder `deploy` of the previous release in `folder`, and returns its program."""
    program = os.environ.get("ESTAFETTE_PREVIOUS_PROGRAM")
    assert program, "the previous release is missing; set ESTAFETTE_PREVIOUS_PROGRAM=$(deploy/previous)"
    commit = re.search(r"^COMMIT=(\w+)$", (ROOT / "deploy/previous").read_text(), re.MULTILINE)[1]
    archive = subprocess.run(["git", "archive", commit, "deploy"], cwd=ROOT, capture_output=True, check=True).stdout
    subprocess.run(["tar", "-x"], cwd=folder, input=archive, check=True)
    return program


class Images:
    """A store of buildah in `folder`. Its methods return the paths of archives that an engine can load."""

    def __init__(self, folder):
        skip_without_namespaces()
        self.folder = folder
        container = self.buildah("from", "scratch")
        self.buildah("add", container, programs.folder("debian-system") / "root", "/")
        self.buildah("commit", "--rm", container, BASE_IMAGE)

    def buildah(self, *arguments):
        store = ["--root", self.folder / "store", "--runroot", self.folder / "run", "--storage-driver", "overlay"]
        # The mounts of the store end with this namespace, and so does the cache that buildah keeps in /var/lib.
        command = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /var/lib && exec buildah "$@"', "sh", *store, *arguments]
        done = subprocess.run(command, capture_output=True, text=True, timeout=BUILD_SECONDS_MAX)
        assert done.returncode == 0, (arguments, done.stdout, done.stderr)
        return done.stdout.strip()

    def archive(self, name):
        path = self.folder / f"{name.rpartition('/')[2].replace(':', '-')}.tar"
        self.buildah("push", name, f"docker-archive:{path}:{name}")
        return path

    def estafette(self, tag, program, source=ROOT):
        """Builds the last stage of the Containerfile in the tree `source` around `program`."""
        with tempfile.TemporaryDirectory(dir=self.folder) as context:
            (pathlib.Path(context) / "out").mkdir()
            shutil.copy(shutil.which(program), f"{context}/out/estafette")
            self.buildah("bud", "--format", "docker", "--isolation", "chroot", "--pull-never", "--build-context", f"build={context}",
                         "--file", source / "deploy/Containerfile", "--tag", f"{IMAGE}:{tag}", context)
        return self.archive(f"{IMAGE}:{tag}")

    def pause(self, name):
        """Makes the image that holds the namespaces of a pod."""
        container = self.buildah("from", "--pull-never", BASE_IMAGE)
        self.buildah("config", "--entrypoint", '["/bin/sleep", "infinity"]', container)
        self.buildah("commit", "--rm", container, name)
        return self.archive(name)


class Host(Machine):
    """A machine for a container engine, which cannot change the cgroups or the global settings of the kernel.

    Its state and the logs of its daemons are in `folder`.
    """

    def __init__(self, hostname, folder):
        super().__init__(hostname, has_own_pids=True)
        self.folder = folder
        # The layers of images cannot lie on the overlay that a `Machine` has at /var.
        for name in ("lib", "log"):
            (folder / name).mkdir()
            self.run("mount", "--bind", folder / name, f"/var/{name}")
        self.run("mount", "--make-rshared", "/")
        self.protect_kernel()
        self.run("sysctl", "net.ipv4.ip_forward=1")
        self.path(RUNTIME).write_text('#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n')
        self.path(RUNTIME).chmod(0o755)

    def protect_kernel(self):
        mounts = [line.split() for line in self.run("cat", "/proc/mounts").stdout.splitlines()]
        for _, path, kind, *_ in mounts:
            # crun refuses a system that has both versions of cgroups.
            if path == "/sys/fs/cgroup/unified":
                self.run("sh", "-c", f"umount {path}")
            elif kind in ("cgroup", "cgroup2"):
                self.run("mount", "-o", "remount,bind,ro", path)
        for name, value in GLOBAL_SYSCTLS.items():
            file = self.folder / name.replace("/", ".")
            file.write_text(f"{value}\n")
            self.run("mount", "--bind", file, f"/proc/sys/{name}")

    def daemon(self, program, *arguments):
        log = self.folder / f"{pathlib.Path(program).name}.log"
        return self.start([], list(map(str, [program, *arguments])), {}, log)
