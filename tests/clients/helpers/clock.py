"""A fake clock that lets a test advance a server's time. Requires gcc."""

import pathlib
import struct
import subprocess

CLOCK = pathlib.Path(__file__).parents[3] / "chaos/shim/clock.c"


class Clock:
    def __init__(self, folder):
        library, self.file = folder / "clock.so", folder / "clock"
        subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", library, CLOCK, "-ldl", "-pthread"], check=True)
        self.file.write_bytes(bytes(8))
        self.environment = {"LD_PRELOAD": str(library), "CHAOS_CLOCK": str(self.file)}

    def ahead(self, days):
        # In its place: servers have it in their memory.
        with self.file.open("r+b") as file:
            file.write(struct.pack("=q", round(days * 24 * 3600) * 10**9))
