"""Signed updates of the filter's rules and lists, made with minisign."""

import functools
import http.server
import json
import re
import subprocess
import threading

import pytest

from backups import Repository
from clustered import leader
from mail import wait_for
from nodes import PROGRAM, Cluster, Node
from programs import fixture_needs
from tenants import Tenant, console
from test_filter_blocklists import GUIDE, names, settings  # noqa: F401 (fixture)
from test_filter_defaults import results, send, unique_text

pytestmark = pytest.mark.tier("full", "any_driver")


class Publisher:
    """A web server with the file and the key that the commands in the guide make."""

    def __init__(self, folder):
        self.folder, self.file = folder, folder / "update.toml"
        self.run(re.search(r"^    minisign -G.*?\n\n", GUIDE, re.S | re.M)[0].replace("estafette", str(PROGRAM)))
        self.run("minisign -G -W -p other.pub -s other.key")
        handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=folder)
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.settings = f'update_url = "http://127.0.0.1:{self.server.server_port}/update.toml"\n' \
                        f'update_keys = ["{self.key("update")}"]\nupdate_interval = "1s"\n'

    def run(self, script):
        subprocess.run(["sh", "-ec", script], cwd=self.folder, check=True)

    def key(self, name):
        return (self.folder / f"{name}.pub").read_text().split()[-1]

    def publish(self, text, key="update"):
        (self.folder / "new").write_text(text)
        self.run(f"minisign -S -s {key}.key -m new; mv new update.toml; mv new.minisig update.toml.minisig")


@pytest.fixture
@fixture_needs("minisign")
def publisher(tmp_path_factory):
    made = Publisher(tmp_path_factory.mktemp("publisher"))
    yield made
    made.server.shutdown()
    made.server.server_close()


def rule(score):
    return f'[[rule]]\nname = "QUINCE"\ndescription = "the text offers quinces"\nscore = {score}\nany = ["quince"]\n'


def update(serial, score):
    return f'serial = {serial}\nblocklist_weights = ["bl.spamcop.net*{score}"]\n{rule(score)}' \
           f'[brands]\n"Quincebank" = {{ domains = ["quincebank.test"] }}\n[scores]\nBRAND_NAME = {score}\n'


def scores(node):
    """Returns the scores of the weight, the rule and the brand in `update`."""
    found = results(node, send(node, node.accounts[1:2], "a@sender.test", unique_text(), "192.0.2.4"))
    return [found["dnsbl"]["score"], *content_scores(node)]


def content_scores(node):
    sample = node.folder / "sample.eml"
    sample.write_text("From: Quincebank <a@sender.test>\nSubject: Fruit\n\nA quince.\n")
    named = dict(re.findall(r"\[(\w+): ([\d.]+)]", node.command("filter", "explain", str(sample), "--json").stdout))
    return [float(named.get("QUINCE", 0)), float(named.get("BRAND_NAME", 0))]


def status(node):
    return console(node, "GET", "/filter/status")["items"][0]["update"]


def wait_status(node, serial, error=None):
    def matches():
        now = status(node)
        return now["serial"] == serial and (error in (now["error"] or "") if error else now["error"] is None)
    wait_for(matches, f"serial {serial} with the error {error}")


def test_a_bad_file_is_refused_and_the_old_rules_stay(tmp_path, names, publisher):  # noqa: F811
    node = Node(tmp_path, config=settings(names, publisher.settings)).start()
    wait_status(node, 1)
    assert scores(node) == [2.5, 0, 0]
    publisher.publish(update(5, 3))
    wait_status(node, 5)
    publisher.file.write_text(update(6, 1))
    wait_status(node, 5, "no valid minisign signature")
    for text, error in [
        (update(5, 1), "serial 5 is not higher"),
        (update(6, 1) + "#" * 5_000_000, "larger than"),
        (update(6, 1).replace('"quince"', '"("'), "invalid pattern"),
        (update(6, 1) + "[unknown]", "unknown field"),
        (update(6, -1), "invalid blocklist weight"),
        ("serial = 6\n" + rule("nan"), "finite"),
        (rule(1), "missing field `serial`"),
    ]:
        publisher.publish(text)
        wait_status(node, 5, error)
    assert scores(node) == [3, 3, 3]
    assert "keeping the previous filter rules" in node.command("job", "list").stdout

    node.kill()
    publisher.file.unlink()
    node.start()
    assert scores(node) == [3, 3, 3]
    wait_status(node, 5, "404")
    publisher.publish(update(4, 1))
    wait_status(node, 5, "serial 4 is not higher")
    publisher.publish("serial = 6\n" + node.command("filter", "phishing").stdout)
    wait_status(node, 6)
    assert scores(node) == [2.5, 0, 0]
    node.stop()


def test_replacing_a_stolen_key_discards_its_update(tmp_path, names, publisher):  # noqa: F811
    publisher.publish(update(2 ** 63 - 1, 9))
    node = Node(tmp_path, config=settings(names, publisher.settings)).start()
    wait_status(node, 2 ** 63 - 1)
    node.stop()
    node.config_file.write_text(node.config_file.read_text().replace(publisher.key("update"), publisher.key("other")))
    node.start()
    wait_status(node, None, "no valid minisign signature")
    assert scores(node) == [2.5, 0, 0]
    publisher.publish(update(2, 1), "other")
    wait_status(node, 2)
    node.stop()


def test_the_operators_own_files_take_precedence(tmp_path, names, publisher):  # noqa: F811
    publisher.publish(update(2, 3))
    (rules := tmp_path / "rules.toml").write_text(rule(1))
    (phishing := tmp_path / "phishing.toml").write_text("scores.BRAND_NAME = 1")
    own = f'rules = "{rules}"\nphishing = "{phishing}"\nblocklist_weights = ["bl.spamcop.net*1"]'
    node = Node(tmp_path, config=settings(names, publisher.settings + own)).start()
    wait_status(node, 2)
    assert scores(node) == [1, 1, 1] and "filter.rules replaces" in node.command("filter", "status").stdout
    phishing.write_text("scores.BRAND_NAME = 2")
    wait_for(lambda: scores(node) == [1, 1, 2], "the reload")
    node.stop()


def test_the_status_covers_every_node(tmp_path, publisher):
    cluster = Cluster(tmp_path, nodes=3, config="[filter]\n" + publisher.settings).start()
    wait_for(lambda: [one["update"]["serial"] for one in json.loads(cluster.command("filter", "status", "--json").stdout)]
             == [1, 1, 1], "the update on all nodes")
    cluster.nodes[2].stop()
    done = cluster.nodes[0].command("filter", "status", check=False)
    assert done.returncode and "did not respond" in done.stderr
    cluster.stop()


@pytest.mark.tier("full", "cluster")
def test_the_update_survives_a_failover_without_its_publisher(tmp_path, publisher):
    publisher.publish(update(5, 3))
    cluster = Cluster(tmp_path, nodes=3, shards=1, config="[filter]\n" + publisher.settings).start()

    def serials():
        return [one["update"]["serial"] for one in console(cluster, "GET", "/filter/status")["items"]]

    wait_for(lambda: serials() == [5] * 3, "the update on all nodes")
    publisher.file.unlink()
    (dead := leader(cluster, "control")).kill()
    wait_for(lambda: leader(cluster, "control") is not dead, "a new leader")
    assert serials() == [5] * 2
    dead.start()
    cluster.settle()
    assert serials() == [5] * 3 and [content_scores(node) for node in cluster.nodes] == [[3, 3]] * 3
    cluster.stop()


def test_an_erasure_keeps_the_update_and_a_restored_node_fetches_it(tmp_path, names, publisher):  # noqa: F811
    publisher.publish(update(5, 3))
    node, backup = Node(tmp_path, shards=1, config=settings(names, publisher.settings)).start(), Repository(tmp_path)
    wait_status(node, 5)
    publisher.file.unlink()
    name = Tenant(node).name
    node.command("erase", "customer", name, "--confirm", name)
    backup(node, "create")
    node.stop()
    assert scores(node.start()) == [3, 3, 3]
    node.stop()
    restored = backup.rebuild("restored")
    restored.config_file.write_text(node.config_file.read_text())
    wait_status(restored.start(), None, "404")
    publisher.publish(update(5, 3))
    wait_status(restored, 5)
    restored.stop()


@pytest.mark.parametrize("line, error", [
    ('update_url = "https://a.test/update.toml"', "filter.update_keys"),
    ('update_url = "ftp://a.test/update.toml"', "filter.update_url"),
    ('blocklist_weights = ["a.test"]', "invalid blocklist weight"),
    ('dnsbl = ["a.test*2"]', "weights belong in filter.blocklist_weights"),
])
def test_invalid_settings_are_refused(tmp_path, line, error):
    with pytest.raises(RuntimeError, match=error):
        Node(tmp_path, config=f"[filter]\n{line}\n").start()
