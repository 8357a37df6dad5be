#!/usr/bin/python3
"""Stands in for `systemctl` on a `Machine`, where systemd does not run.

It starts the command of an installed unit as the unit's user and with its capabilities, but without the
rest of its sandbox. The output of a service goes to /var/log/UNIT.log.
"""

import os
import pathlib
import shlex
import signal
import socket
import subprocess
import sys
import time

SECONDS_MAX = 90


def directives(unit):
    """Returns the last value of each directive."""
    lines = pathlib.Path(f"/lib/systemd/system/{unit}.service").read_text().splitlines()
    return dict(line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))


def start(unit):
    values = directives(unit)
    user, environment = values["User"], {"PATH": os.environ["PATH"]}
    if state := values.get("StateDirectory"):
        subprocess.run(["install", "-d", "-m", values["StateDirectoryMode"], f"/var/lib/{state}"], check=True)
        subprocess.run(["chown", "-R", f"{user}:", f"/var/lib/{state}"], check=True)
    capabilities = ",".join(["-all", *values.get("AmbientCapabilities", "").lower().replace("cap_", "+").split()])
    privileges = [f"--reuid={user}", f"--regid={user}", "--clear-groups", f"--inh-caps={capabilities}", f"--ambient-caps={capabilities}"]
    # Debian's units pass $ARGS, which is empty by default.
    command = [word for word in shlex.split(values["ExecStart"]) if word != "$ARGS"]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications, open(f"/var/log/{unit}.log", "ab") as log:
        address = pathlib.Path(f"/run/{unit}.notify")
        address.unlink(missing_ok=True)
        notifications.bind(str(address))
        address.chmod(0o777)
        notifications.settimeout(SECONDS_MAX)
        process = subprocess.Popen(["setpriv", *privileges, *command], env=environment | {"NOTIFY_SOCKET": str(address)}, cwd="/",
                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        pathlib.Path(f"/run/{unit}.pid").write_text(str(process.pid))
        while values.get("Type") == "notify" and not notifications.recv(1000).startswith(b"READY=1"):
            pass


def stop(unit):
    path = pathlib.Path(f"/run/{unit}.pid")
    if not path.exists():
        return
    pid = int(path.read_text())
    path.unlink()
    os.kill(pid, signal.SIGTERM)
    deadline = time.monotonic() + SECONDS_MAX
    while os.path.exists(f"/proc/{pid}"):
        assert time.monotonic() < deadline, f"{unit} has not stopped"
        time.sleep(0.1)


def main():
    match sys.argv[1:]:
        case ["start", *units] | ["enable", "--now", *units]:
            actions = [start]
        case ["stop", *units]:
            actions = [stop]
        case ["restart", *units]:
            actions = [stop, start]
        case _:
            sys.exit(f"systemctl: this substitute does not know {sys.argv[1:]}")
    for unit in units:
        for action in actions:
            action(unit)


if __name__ == "__main__":
    main()
