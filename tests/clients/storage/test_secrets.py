"""Secrets are sealed in the data directory, and work wherever their data goes."""

import base64
import hmac
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time

import pyotp
import pytest
from blake3 import blake3
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

import mail
import store_files
from backups import Repository
from conftest import needs
from internet_hosts import Authority
from nodes import CREATED, PROGRAM, Cluster, Node
from signatures import RECIPIENTS, arrival, keys, signers
from tenants import Tenant, console
from test_credentials import Browser
from test_dkim import relay, sent  # noqa: F401 (a fixture)
from test_image import image, unpack
from test_relay import settings

pytestmark = pytest.mark.tier("full", "any_driver")

ROOT = pathlib.Path(__file__).parents[3]
# Any private key in PEM, and in PKCS #8 any Ed25519 key, such as those of the cluster's CA and of a node.
PRIVATE_KEYS = [b"PRIVATE KEY", bytes.fromhex("06032b657004220420"), b"BQYDK2VwBCIE"]


@pytest.fixture(autouse=True)
def stop_nodes():
    yield
    for node in CREATED:
        if node.runs:
            node.kill()


@pytest.fixture
def make(tmp_path, relay):
    def make(name, demo=False):
        (tmp_path / name).mkdir()
        return Node(tmp_path / name, config=settings(relay.port), demo=demo, accounts=1, shards=1)

    return make


def new_key():
    return base64.b64encode(os.urandom(32)) + b"\n"


def with_outside_key(node):
    node.key = node.folder / "sealing.key"
    node.key.write_bytes(new_key())
    node.config_file.write_text(node.config_file.read_text() + f'[secrets]\nkey_file = "{node.key}"\n')
    return node


def open_data_key(node):
    sealed = (node.data / "keys/data.key").read_bytes()
    key = blake3(node.key.read_bytes().strip(), derive_key_context="Estafette sealing key 1").digest()
    return ChaCha20Poly1305(blake3(b"cipher", key=key).digest()).decrypt(sealed[16:28], sealed[28:], sealed[:28])[-32:]


def files(node):
    return {path: (path.stat().st_size, path.stat().st_mtime_ns) for path in node.data.rglob("*")}


def refusal(node, *command):
    """Runs a command that must fail without changing the data directory, and returns its message."""
    before = files(node)
    done = node.command(*command, "--config", str(node.config_file), check=False)
    assert done.returncode == 1 and files(node) == before, done.stderr
    return done.stderr


class Secrets:
    """Gives a server known secrets. Each account's TOTP generator serves one check."""

    def __init__(self, node, relay, checks=1):
        self.relay, self.tenant, self.srs = relay, Tenant(node), new_key().strip()
        self.authority = Authority(node.folder / "ca")
        certificate, dkim = self.authority.issue("sealed.test"), rsa.generate_private_key(65537, 2048)
        pem = dkim.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()).decode()
        self.published = keys(node, "import", self.tenant.name, "-", "--selector", "plainselector", input=pem)
        node.command("certificate", "import", certificate.chain, certificate.key)
        node.command("srs", "import", "-", input=self.srs.decode())
        self.words = [*PRIVATE_KEYS, self.srs, dkim.private_numbers().p.to_bytes(128, "big"),
                      pathlib.Path(certificate.key).read_bytes().splitlines()[1]]
        self.factors = [(self.tenant.create(f"totp{n}"), pyotp.TOTP(pyotp.random_base32())) for n in range(checks)]
        for account, totp in self.factors:
            node.command("account", "second-factor", "enable", account["username"], totp.now(), input=totp.secret)
            self.words += [totp.byte_secret(), totp.secret.encode()]
        self.outside = next(RECIPIENTS)
        console(node, "POST", "/aliases", {"address": f"out@{self.tenant.name}", "destinations": [self.outside]})

    def check_domain(self, node):
        def by_address(account):
            return account | {"username": account["address"]}
        message = sent(node, self.relay, by_address(self.tenant.ann))
        assert signers(message, self.published) == [(self.tenant.name, "plainselector")]
        account, totp = self.factors.pop()
        browser = Browser(node, by_address(account))
        assert browser.state == "second-factor-due" and browser.code(totp.at(time.time() + 30))

    def check(self, node):
        self.check_domain(node)
        with socket.create_connection(node.address("imaps"), 30) as stream:
            self.authority.client().wrap_socket(stream, server_hostname="sealed.test").close()
        with mail.smtp(node) as client:
            client.sendmail("joe@example.net", [f"out@{self.tenant.name}"], "From: <joe@example.net>\r\n\r\ntext\r\n")
        _, digest, stamp, *_ = arrival(self.relay, self.outside)[0].split("=")
        wanted = hmac.digest(self.srs, f"{stamp}example.netjoe".lower().encode(), "sha1")
        assert base64.b64encode(wanted).decode()[:4] == digest

    def assert_sealed(self, node, *more):
        """The selector is in the same row as a key, so finding it shows that the search works."""
        words = [node.key.read_bytes().strip(), open_data_key(node), *self.words, *more]
        found = store_files.find(node.data, [b"plainselector", *words])
        assert list(found) == [b"plainselector"], found
        assert os.listdir(node.data / "keys") == ["data.key"]


@pytest.mark.tier("default", "any_driver")
def test_the_data_directory_holds_no_secret(make, relay):
    node = with_outside_key(make("node", demo=True)).start()
    secrets = Secrets(node, relay)
    node.kill()
    secrets.assert_sealed(node, node.accounts[0]["password"].encode())
    secrets.check(node.start())


def test_a_missing_or_wrong_key_changes_nothing(make, relay):
    node, other = with_outside_key(make("node")), make("other").start()
    key, config = node.key.read_bytes(), node.config_file.read_text()
    node.key.unlink()
    assert "cannot read the sealing key" in refusal(node, "serve") and not node.data.exists()
    node.key.write_bytes(key)
    secrets = Secrets(node.start(), relay)
    node.kill()
    data_key = node.data / "keys/data.key"
    for changes, words in [
        ({node.key: None}, f"cannot read the sealing key {node.key}"),
        ({node.key: new_key()}, "wrong sealing key"),
        *(({node.key: text}, "is not a sealing key") for text in (b"", b"short\n" + key, b"\xff" * 40, key * 100)),
        ({node.config_file: config.split("[secrets]")[0].encode()}, "set secrets.key_file"),
        ({data_key: None}, "is missing"),
        ({data_key: data_key.read_bytes()[:-1]}, "is damaged"),
        ({path: (other.data / "keys" / path.name).read_bytes() for path in (node.key, data_key)}, "another store"),
    ]:
        kept = {path: path.read_bytes() for path in changes}
        for path, content in changes.items():
            path.unlink() if content is None else path.write_bytes(content)
        assert words in refusal(node, "serve")
        for path, content in kept.items():
            path.write_bytes(content)
    node.command("check")
    secrets.check(node.start())


def test_a_setting_that_names_the_generated_key_keeps_it(make):
    node = make("node").start()
    with_outside_key(node).key.unlink()
    node.key.symlink_to(node.data / "keys/sealing.key")
    for _ in range(2):
        node.stop()
        node.start()


@needs("openssl")
def test_the_commands_of_the_guide(make, relay, tmp_path):
    node, originals = make("node").start(), tmp_path / "credentials"
    secrets, used = Secrets(node, relay), [(node.data / "keys/sealing.key").read_bytes()]
    originals.mkdir()
    node.key = originals / "sealing.key"
    [prefix] = re.findall(r"^LoadCredential=(\w+):/etc/estafette/credentials$",
                          (ROOT / "deploy/systemd/estafette.service").read_text(), re.M)

    def restart():
        """As under systemd, the server can read only the copy of the key."""
        node.stop()
        used.append(node.key.read_bytes())
        node.environment = {"CREDENTIALS_DIRECTORY": str(tmp_path)}
        copy = node.key.rename(tmp_path / f"{prefix}_sealing.key")
        node.start()
        copy.rename(node.key)

    text = (ROOT / "docs/guides/secrets.md").read_text().replace("/etc/estafette/credentials", str(originals))
    text = text.replace("/etc/estafette/estafette.toml", str(node.config_file))
    for kind, body in re.findall(r"^```(\w+)\n(.*?)^```", text, re.M | re.S):
        if kind == "toml":
            node.config_file.write_text(node.config_file.read_text() + body)
        for line in body.splitlines() if kind == "sh" else []:
            if line == "systemctl restart estafette":
                restart()
            else:
                subprocess.run(["sh", "-c", re.sub("^estafette", PROGRAM, line)], check=True)
    restart()
    secrets.check(node)
    node.stop()
    secrets.assert_sealed(node)
    for former in used[:2]:
        node.key.write_bytes(former)
        assert "wrong sealing key" in refusal(node, "serve")


def test_a_backup_restores_with_the_key_of_its_repository_alone(make, relay, tmp_path):
    node, repository = with_outside_key(make("node")), Repository(tmp_path)
    node.config_file.write_text(node.config_file.read_text() + repository.settings())
    secrets = Secrets(node.start(), relay, checks=2)
    repository(node, "create")
    node.stop()
    secrets.assert_sealed(node)
    node.key.unlink()
    shutil.rmtree(node.data)
    assert "cannot read the sealing key" in refusal(node, "backup", "restore", "--all", *repository.options)
    for new in make("plain"), with_outside_key(make("sealed")):
        repository.offline("restore", "--all", "--config", new.config_file, data=new.data)
        secrets.check(new.start())
        new.stop()
    secrets.assert_sealed(new)


def test_an_image_takes_its_secrets_to_another_cluster_without_the_data_key(make, relay, tmp_path):
    old, new = (with_outside_key(make(name)).start() for name in ("old", "new"))
    secrets, path = Secrets(old, relay), tmp_path / "image"
    image(old, "export", "--domain", secrets.tenant.name, path)
    content = b"".join(unpack(path).values())
    assert b"plainselector" in content and open_data_key(old) not in content
    image(new, "import", path)
    secrets.check_domain(new)
    new.stop()
    secrets.assert_sealed(new)


@pytest.mark.tier("full", "cluster")
def test_nodes_with_different_keys_share_the_secrets_and_recover(relay, tmp_path):
    cluster = Cluster(tmp_path, nodes=3, config=settings(relay.port), demo=False, shards=1)
    first, _, last = cluster.nodes
    with_outside_key(first), with_outside_key(last)
    cluster.start()
    secrets = Secrets(last, relay, checks=4)
    for node in cluster.nodes:
        secrets.check(node)
    cluster.kill()
    secrets.assert_sealed(first), secrets.assert_sealed(last)
    key = last.key.read_bytes()
    shutil.copy(first.key, last.key)
    assert "wrong sealing key" in refusal(last, "cluster", "recover", "--yes")
    last.key.write_bytes(key)
    last.command("cluster", "recover", "--yes", "--config", str(last.config_file))
    secrets.check(last.start())
