"""Runs a command under the restrictions on system calls of the shipped systemd unit.

Usage: unit_filter.py DENIED COMMAND... DENIED names one more system call to deny, or is "-". Like systemd,
this builds the filter with libseccomp.
"""

import ctypes
import errno
import functools
import os
import pathlib
import subprocess
import sys

UNIT = pathlib.Path(__file__).parents[3] / "deploy/systemd/estafette.service"
ALLOW, DENY = 0x7FFF0000, 0x00050000 | errno.EPERM
# The kernel's own form of MemoryDenyWriteExecute.
PR_SET_MDWE = 65


@functools.cache
def expanded(name):
    if not name.startswith("@"):
        return {name}
    listed = subprocess.run(["systemd-analyze", "syscall-filter", name], capture_output=True, text=True, check=True)
    members = [line.strip() for line in listed.stdout.splitlines()[1:]]
    return set().union(*(expanded(member) for member in members if member and not member.startswith("#")))


def allowed_calls():
    calls = set()
    for line in UNIT.read_text().splitlines():
        key, _, value = line.partition("=")
        if key == "SystemCallFilter":
            named = set().union(*map(expanded, value.removeprefix("~").split()))
            calls = calls - named if value.startswith("~") else calls | named
    return calls


def main(denied, *command):
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(seccomp.seccomp_init(DENY))
    # RestrictNamespaces denies the other three.
    for call in allowed_calls() - {denied, "unshare", "setns", "clone3"}:
        seccomp.seccomp_rule_add(context, ALLOW, seccomp.seccomp_syscall_resolve_name(call.encode()), 0)
    seccomp.seccomp_rule_add(context, 0x00050000 | errno.ENOSYS, seccomp.seccomp_syscall_resolve_name(b"clone3"), 0)
    ctypes.CDLL(None).prctl(PR_SET_MDWE, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    assert seccomp.seccomp_load(context) == 0
    os.execv(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
