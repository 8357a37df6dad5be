"""Runs a command as if no file system could punch holes: `python no_holes.py COMMAND...`.

The server calls the kernel without the C library, so LD_PRELOAD would not work. A seccomp filter makes
every `fallocate` fail with EOPNOTSUPP, as it does on NFS version 3.
"""

import ctypes
import errno
import os
import platform
import struct
import sys

FALLOCATE = {"x86_64": 285, "aarch64": 47}
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2
BPF_LOAD, BPF_JUMP_IF_EQUAL, BPF_RETURN = 0x20, 0x15, 0x06
SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW = 0x0005_0000, 0x7FFF_0000


def prctl(*arguments):
    if ctypes.CDLL(None, use_errno=True).prctl(*map(ctypes.c_ulong, arguments)):
        raise OSError(ctypes.get_errno(), "cannot install the seccomp filter")


def refuse_fallocate():
    instructions = [
        (BPF_LOAD, 0, 0, 0),
        (BPF_JUMP_IF_EQUAL, 0, 1, FALLOCATE[platform.machine()]),
        (BPF_RETURN, 0, 0, SECCOMP_RET_ERRNO | errno.EOPNOTSUPP),
        (BPF_RETURN, 0, 0, SECCOMP_RET_ALLOW),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in instructions))
    program = ctypes.create_string_buffer(struct.pack("HP", len(instructions), ctypes.addressof(code)))
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program), 0, 0)


if __name__ == "__main__":
    refuse_fallocate()
    os.execvp(sys.argv[1], sys.argv[1:])
