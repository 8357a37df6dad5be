"""A domain's own host names behind a reverse proxy, and across a restore and a failover."""

import contextlib
import socket
import ssl

import pytest
from cryptography import x509

import clustered
from backups import Repository
from internet_hosts import Certificate
from mail import wait_for
from nodes import Cluster, Node
from tenants import Tenant, console, home

pytestmark = pytest.mark.tier("full", "cluster")


@contextlib.contextmanager
def behind_proxy(server):
    for node in server.nodes:
        node.config_file.write_text(node.config_file.read_text().replace("[listen]\n", '[listen]\nforwarded_from = ["127.0.8.2"]\n'))
    try:
        yield server.start()
    finally:
        server.stop()


def link(node, account):
    return console(node, "POST", f"{home(account)}/invitation", {})["url"]


def await_link(node, account, host):
    wait_for(lambda: host in console(node, "GET", f"{home(account)}/client-settings")["dav_url"], host, 60)
    assert link(node, account).startswith(f"https://{host}")


class Named(Tenant):
    """A domain with a name for the pages, and with a name and an imported certificate for IMAP."""

    def __init__(self, server, folder):
        super().__init__(server)
        self.web, self.imap = f"web.{self.name}", f"imap.{self.name}"
        self.certificate = Certificate(folder / "imap", [self.imap])
        server.command("domain", "change", self.name, "--webmail-host", self.web, "--imap-host", self.imap)
        server.command("certificate", "import", self.certificate.chain, self.certificate.key)

    def check(self, node):
        await_link(node, self.ann, self.web)
        assert console(node, "GET", f"/domains/{self.name}")["domain"]["imap_host"] == self.imap
        context = ssl.create_default_context(cafile=self.certificate.chain)
        with context.wrap_socket(socket.create_connection(node.address("imaps"), 30), server_hostname=self.imap) as stream:
            assert x509.load_der_x509_certificate(stream.getpeercert(True)) == self.certificate.x509


def test_a_name_that_a_proxy_serves_is_used_only_for_the_pages_of_a_live_domain(tmp_path):
    with behind_proxy(Node(tmp_path, demo=False, shards=1)) as node:
        early = console(node, "POST", "/domains", {"name": "early.test", "plan": "large", "state": "preparing"})
        node.command("domain", "change", "early.test", "--webmail-host", "mail.early.test")
        ours = Tenant(node)
        name = f"mail.{ours.name}"
        node.command("domain", "change", ours.name, "--manager-host", name, "--imap-host", name)
        await_link(node, ours.ann, name)
        assert console(node, "GET", f"{home(ours.ann)}/client-settings")["servers"][0]["host"] != name
        assert "mail.early.test" not in link(node, early["administrator"])


def test_names_return_with_a_domain_and_with_the_whole_server(tmp_path):
    repository = Repository(tmp_path)
    with behind_proxy(Node(tmp_path, demo=False, shards=1)) as node:
        ours = Named(node, tmp_path)
        ours.check(node)
        repository(node, "create")
        node.command("domain", "delete", ours.name, "--confirm", ours.name, "--purge")
        repository(node, "restore", "--domain", ours.name)
        ours.check(node)
    with behind_proxy(repository.rebuild("restored")) as node:
        assert ours.web in link(node, ours.ann)
        ours.check(node)


def test_the_next_leader_keeps_the_names_and_checks_new_ones(tmp_path):
    with behind_proxy(Cluster(tmp_path, nodes=3, demo=False, shards=1)) as cluster:
        victim = clustered.leader(cluster, "control")
        ours = Named(victim, tmp_path)
        ours.check(victim)
        victim.kill()
        change = ("domain", "change", ours.name, "--pop-host", f"pop.{ours.name}")
        wait_for(lambda: cluster.command(*change, check=False).returncode == 0, "a new leader", 60)
        survivors = [node for node in cluster.nodes if node.runs]
        for node in survivors:
            ours.check(node)
        cluster.command("domain", "change", ours.name, "--webmail-host", f"new.{ours.name}")
        for node in survivors:
            await_link(node, ours.ann, f"new.{ours.name}")
