"""Runs the commands of the Compose file with the variables of the image, but without a container engine."""

import json
import os
import pathlib
import re
import shutil

import pytest
import yaml

from conftest import needs
from machines import Machine
from mail import wait_for
from nodes import PROGRAM, SETTLE_SECONDS_MAX, STOP_SECONDS_MAX

pytestmark = [pytest.mark.tier("full", "cluster"), needs("ip", "mount")]

DEPLOY = pathlib.Path(__file__).parents[3] / "deploy"
COMPOSE = yaml.safe_load((DEPLOY / "compose.yaml").read_text())
LAST_STAGE = (DEPLOY / "Containerfile").read_text().rpartition("\nFROM ")[2]
VARIABLES = dict(re.findall(r"^ENV (\w+)=(\S+)$", LAST_STAGE, re.MULTILINE))


def instruction(name):
    return json.loads(re.search(rf"^{name} .*?(\[.*\])$", LAST_STAGE, re.MULTILINE)[1])


def launch(machine, name, folder):
    """Starts a service on a machine. Its volumes and its log are in `folder`."""
    service = COMPOSE["services"][name]
    for volume, path, *_ in (item.split(":") for item in service["volumes"]):
        (folder / volume).mkdir(exist_ok=True)
        machine.run("install", "-d", path)
        machine.run("mount", "--bind", folder / volume, path)
    for config in service.get("configs", []):
        machine.path(config["target"]).write_text(COMPOSE["configs"][config["source"]]["content"])
    command = [word.replace("$$", "$") for word in service.get("entrypoint", instruction("ENTRYPOINT")) + service["command"]]
    return machine.start([], command, VARIABLES | service.get("environment", {}), folder / f"{name}.log")


def execute(machine, *command):
    """Runs a command as `docker exec` does."""
    return machine.run(*command, env=VARIABLES, check=False)


def wait_until_healthy(machine):
    wait_for(lambda: execute(machine, *instruction("HEALTHCHECK")).returncode == 0, "health", SETTLE_SECONDS_MAX)


def test_commands_need_no_data_option_and_older_volumes_keep_their_node(tmp_path):
    (tmp_path / "hosts").write_text("127.0.0.1 localhost\n10.0.0.1 node1\n10.0.0.2 node2\n")
    with Machine("node1") as first, Machine("node2") as second, Machine("admit2") as admit:
        first.run("ip", "link", "add", "eth0", "type", "veth", "peer", "eth0", "netns", second.pid)
        for number, machine in enumerate((first, second), 1):
            machine.run("ip", "-batch", "-", input=f"link set eth0 up\naddress add 10.0.0.{number}/24 dev eth0\n")
            machine.run("mount", "--bind", tmp_path / "hosts", "/etc/hosts")
        for machine in (first, second, admit):
            machine.path("/usr/local/bin/estafette").touch()
            machine.run("mount", "--bind", os.path.abspath(shutil.which(PROGRAM)), "/usr/local/bin/estafette")

        def start_second():
            assert launch(admit, "admit2", tmp_path).wait(SETTLE_SECONDS_MAX) == 0
            server = launch(second, "node2", tmp_path)
            wait_until_healthy(second)
            for number, machine in enumerate((first, second), 1):
                status = json.loads(execute(machine, "estafette", "--json", "cluster", "status").stdout)
                assert (status["node"], len(status["nodes"])) == (number, 2)
            return server

        launch(first, "node1", tmp_path)
        server = start_second()
        server.terminate()
        server.wait(STOP_SECONDS_MAX)

        # This is the layout of version 0.1.0.
        volume = tmp_path / "node2"
        entries = list(volume.iterdir())
        (volume / "node").mkdir()
        for entry in entries:
            entry.rename(volume / "node" / entry.name)
        start_second()
