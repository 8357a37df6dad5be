"""Runs a short soak test in which sessions end in every state and in every way.

`estafette-bench soak` generates the load and checks the server for resource leaks. The long form is
`estafette-bench soak --minutes 60`.
"""

import json
import subprocess

import pytest

from conftest import IO, PROGRAM, beside, needs

SECONDS_MAX = 300
STATES = {"greeting", "handshake", "STARTTLS", "LOGIN", "AUTH", "literal", "DATA", "BDAT", "IDLE", "FETCH unread",
          "RETR unread", "flood"}

pytestmark = [pytest.mark.tier("long", "serial"), needs("estafette-bench", "kill")]


def test_ended_sessions_leak_nothing(tmp_path):
    command = [beside("estafette-bench", "ESTAFETTE_BENCH"), "soak", "--program", PROGRAM, "--io", IO, "--folder", str(tmp_path / "soak"),
               "--minutes", "0.33", "--sessions", "100"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=SECONDS_MAX)
    assert done.stdout, done.stderr
    result = json.loads(done.stdout)
    assert result["leaks"] == [] and done.returncode == 0, result
    # Something was done, and in every state.
    assert result["tally"]["sessions"] > 200
    assert set(result["tally"]["ended_in"]) >= STATES, result["tally"]
    # What two sessions take from each other is the only thing that may be refused.
    others = [said for said in result["tally"]["refusals"]
              if "no such message" not in said.lower() and "EXPUNGEISSUED" not in said and "Invalid message sequence number" not in said
              and "in use" not in said.lower() and "[IN-USE]" not in said and "expunged by another session" not in said]
    assert others == []
