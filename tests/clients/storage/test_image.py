"""Image files move accounts to another cluster, and an owner's export respects damage and rights."""

import http.client
import io
import json
import pathlib
import random
import re
import shlex
import struct
import tarfile

import pytest
import zstandard
from blake3 import blake3

from backups import append, contents, expunge, flip, folders, message, outcome
from jmap import basic
from store_files import largest_content_file
from tenants import Tenant, console, home
from whole_account import CONFIG, cli, fill

pytestmark = pytest.mark.tier("full", "any_driver", "slow")

NODE_KEY = b"estafette backup node, version 1"
ROWS = b"\x02"


@pytest.fixture
def old(new_server):
    return new_server(demo=False, shards=1, config=CONFIG)


@pytest.fixture
def new(new_server):
    return new_server(demo=False, shards=1)


def image(node, *arguments, code=None):
    return outcome(node.command("backup", *arguments, "--no-encryption", "--json", check=False), code)


def by_address(account):
    return account | {"username": account["address"]}


def members(data):
    with tarfile.open(fileobj=io.BytesIO(data)) as archive:
        return {one.name: archive.extractfile(one).read() for one in archive if one.isfile()}


def unpack(path):
    return {name: zstandard.decompress(data) for name, data in members(path.read_bytes()).items()}


def forge(path, edit, padding=0):
    """Returns an image with valid hashes whose items `edit` has changed, or dropped by returning None."""
    objects, items = unpack(path), []
    for pack in (io.BytesIO(data[1:]) for name, data in objects.items() if name.startswith("packs/")):
        while head := pack.read(5):
            items.append((head[0], pack.read(struct.unpack("<I", head[1:])[0])))
    [(name, manifest)] = (one for one in objects.items() if one[0].startswith("backups/"))
    pack, ids = manifest[:1], {}

    def relink(data):
        for before, after in ids.items():
            data = data.replace(before, after)
        return data

    # A node comes after its children.
    for is_node, item in items:
        if (changed := edit(is_node, relink(item))) is not None:
            ids[blake3(item, key=NODE_KEY).digest()] = blake3(changed, key=NODE_KEY).digest()
            pack += struct.pack("<BI", is_node, len(changed)) + changed
    pack += struct.pack("<BI", 0, padding) + bytes(padding)
    with tarfile.open(forged := path.with_name("forged"), "w", format=tarfile.GNU_FORMAT) as archive:
        for member, data in [("packs/" + "11" * 16, pack), (name, relink(manifest))]:
            entry, data = tarfile.TarInfo(member), zstandard.compress(data)
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return forged


def test_the_commands_of_the_guide(old, new, tmp_path):
    tenant = Tenant(old)
    append(old, tenant.ann, "Invoices", message("small"), message("large", 1 << 20))
    guide = (pathlib.Path(__file__).parents[3] / "docs/guides/export.md").read_text()
    guide = guide.replace("/var/lib/estafette", str(tmp_path)).replace("example.org", tenant.name)
    key, export, dry_run, real, again = map(shlex.split, re.findall(r"^    estafette (backup .*)", guide, re.M))
    cli(old, *key)
    assert cli(old, *export)["messages"] == 2 and (tmp_path / "example.image").stat().st_mode & 0o077 == 0
    assert "exists" in old.command(*export, check=False).stderr
    assert "needs a key" in new.command(*real[:3], check=False).stderr
    image(new, *real[1:3], code="backup-key")
    planned = cli(new, *dry_run)
    assert f"domain {tenant.name}" in planned["created"] and not cli(new, "domain", "list")
    done = cli(new, *real)
    assert (done["created"], done["messages"]) == (planned["created"], planned["messages"])
    assert folders(new, tenant.ann) == folders(old, tenant.ann)

    append(old, tenant.ann, "Invoices", message("meanwhile"))
    (tmp_path / "example.image").unlink()
    cli(old, *export)
    done = cli(new, *again)
    assert (done["created"], done["messages"], done["present"]) == ([], 1, 2)
    assert contents(new, tenant.ann) == contents(old, tenant.ann)


def test_an_account_joins_a_cluster_whose_ids_are_taken(old, new, tmp_path):
    tenant, neighbour, resident, path = Tenant(old), Tenant(old), Tenant(new), tmp_path / "image"
    for node, account, subject in [(old, tenant.ann, "own"), (old, tenant.bob, "colleague"), (new, resident.ann, "resident")]:
        append(node, account, "INBOX", message(subject))
    cli(old, "account", "acl", "set", tenant.ann["address"], tenant.bob["address"], "lr", "--folder", "INBOX")
    cli(old, "account", "change", tenant.ann["address"], "--role", "operator")
    cli(old, "account", "send-as", "add", tenant.ann["address"], "*")
    image(old, "export", "--account", tenant.ann["address"], path)
    plain, before = b"".join(unpack(path).values()), folders(new, resident.ann)
    assert len(set(re.findall(rb"\$argon2.{40}", plain))) == 1 and b"colleague" not in plain and neighbour.name.encode() not in plain

    assert "does not exist" in image(new, "import", path, code="invalid-argument")["error"]
    cli(new, "domain", "create", tenant.name, "--plan", "large")
    left_out = json.dumps(image(new, "import", path, "--customer", tenant.name, code="damaged")["problems"])
    assert "operator" in left_out and tenant.bob["address"] in left_out
    assert cli(new, "account", "show", tenant.ann["address"])["role"] == "owner"
    assert "send as *" in left_out and not cli(new, "account", "send-as", "list", tenant.ann["address"])
    assert not cli(new, "account", "acl", "list", tenant.ann["address"])
    assert folders(new, by_address(tenant.ann))["INBOX"][1][0][3].count(b"Subject: own") == 1
    assert folders(new, resident.ann) == before and image(new, "import", path, "--customer", tenant.name)["messages"] == 0


def test_a_damaged_or_forged_image_changes_nothing(old, new, tmp_path):
    tenant, resident, path, bad = Tenant(old), Tenant(new), tmp_path / "image", tmp_path / "bad"
    private = message("private")
    append(old, tenant.ann, "INBOX", private)
    append(new, resident.ann, "INBOX", private)
    image(old, "export", "--domain", tenant.name, path)
    whole, domains = path.read_bytes(), len(cli(new, "domain", "list"))
    with tarfile.open(path) as archive:
        places = [one.offset_data + one.size // 2 for one in archive if not one.name.startswith("index/")]
    flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1:] for at in [3, *places]]
    for data in [b"", private, *(whole[:at] for at in places), *flipped]:
        bad.write_bytes(data)
        image(new, "import", bad, code="damaged")
    image(new, "import", tmp_path, code="damaged")

    assert image(new, "import", forge(path, lambda _, item: item), "--dry-run")["messages"] == 1
    for edit, words in [
        # The author knows only the hash of the resident's message.
        (lambda is_node, item: item if is_node else None, "lacks messages"),
        (lambda _, item: ROWS if item[:1] == ROWS and blake3(private).digest() in item else item, "is damaged"),
        (lambda _, item: item.replace(b"$argon2", b"\xff" * 7), "is damaged"),
    ]:
        assert words in image(new, "import", forge(path, edit), code="damaged")["error"]
    assert len(cli(new, "domain", "list")) == domains and not list((new.data / "backup").iterdir())


def test_images_with_random_rows_leave_the_store_consistent(old, new, tmp_path):
    tenant, resident, path, dice = Tenant(old), Tenant(new), tmp_path / "image", random.Random(1)
    fill(tenant)
    image(old, "export", "--customer", tenant.name, path)
    before, statuses = console(new, "GET", home(resident.ann)), set()

    def mutate(is_node, item):
        at = dice.randrange(len(item))
        is_chosen = is_node and item[:1] == ROWS and dice.random() < len(item) / 5000
        return item[:at] + bytes([dice.choice([0, 1, 2, 3, item[at] ^ 1])]) + item[at + 1:] if is_chosen else item

    for _ in range(40):
        statuses.add(new.command("backup", "import", forge(path, mutate), "--no-encryption", check=False).returncode)
        for name in {one["name"] for one in cli(new, "domain", "list")} - {resident.name}:
            cli(new, "domain", "delete", name, "--confirm", name, "--purge")
    assert statuses == {0, 1} and not cli(new, "cluster", "failed-commands", "list")
    assert console(new, "GET", home(resident.ann)) == before
    new.stop()
    cli(new, "check")


def test_exports_deliver_the_rest_and_name_a_damaged_message(old, new, tmp_path):
    tenant = Tenant(old)
    name = tenant.ann["address"]
    append(old, tenant.ann, "Work", message("first"), message("broken", 200_000), message("last"))
    cli(old, "store", "compact")
    old.stop()
    flip(largest_content_file(old))
    old.start()
    for format in ("maildir", "mbox", "eml"):
        done = old.command("export", name, tmp_path / format, "--format", format, check=False)
        assert done.returncode == 1 and "folder Work, UID 2" in done.stderr, done
        files = members((tmp_path / format).read_bytes())
        assert files["DAMAGED.txt"] == b"folder Work, UID 2\n"
        assert re.findall(rb"Subject: (\w+)", b"".join(files.values())) == [b"first", b"last"]
    assert image(old, "export", "--domain", tenant.name, tmp_path / "image", code="damaged")["problems"][0]["object"] == name
    assert "--allow-missing" in image(new, "import", tmp_path / "image", code="damaged")["error"]
    image(new, "import", tmp_path / "image", "--allow-missing", code="damaged")
    new.command("export", name, tmp_path / "again", "--format", "eml", check=False)
    assert members((tmp_path / "again").read_bytes()).keys() == files.keys()


def test_an_export_shows_only_what_its_credential_can_read(new):
    tenant = Tenant(new)
    append(new, tenant.ann, "INBOX", message("deleted"), message("kept"))
    expunge(new, tenant.ann, "INBOX", "1")
    token = cli(new, "token", "create", tenant.admin["username"], "mail", "--area", "mail")["secret"]

    def parts(headers):
        connection = http.client.HTTPConnection(*new.address("http"), timeout=60)
        connection.request("GET", f"/api/v1{home(tenant.ann)}/messages/export?format=eml", headers=headers)
        files = members(connection.getresponse().read())
        return [name in files for name in ("mail/INBOX/2.eml", "account/settings.json", "history/mail/1.eml")]

    assert parts(basic(tenant.ann)) == [True, True, True]
    assert parts(basic(tenant.admin)) == [True, True, False]
    assert parts({"authorization": f"Bearer {token}"}) == [True, False, False]


def test_a_repeated_import_skips_the_accounts_that_were_removed_since(old, new, tmp_path):
    tenant = Tenant(old)
    ann, bob = tenant.ann["address"], tenant.bob["address"]
    image(old, "export", "--domain", tenant.name, tmp_path / "first")
    image(new, "import", tmp_path / "first")
    cli(new, "account", "delete", ann, "--confirm", tenant.ann["username"])
    cli(new, "erase", "account", bob, "--confirm", bob)
    late = tenant.create("late")["address"]
    image(old, "export", "--domain", tenant.name, tmp_path / "second")
    done = image(new, "import", tmp_path / "second", "--customer", tenant.name)
    assert done["created"] == [f"account {late}"] and {ann, bob} <= {one["object"] for one in done["left_out"]}


def test_an_import_keeps_the_suspension_of_a_parent(old, new, tmp_path):
    tenant = Tenant(old)
    image(old, "export", "--customer", tenant.name, tmp_path / "first")
    image(new, "import", tmp_path / "first")
    late, second = tenant.create("late")["address"], f"second-{tenant.name}"
    cli(old, "domain", "create", second, "--customer", tenant.name)
    old.command("customer", "suspend", tenant.name)
    image(old, "export", "--customer", tenant.name, tmp_path / "second")
    notes = image(new, "import", tmp_path / "second", "--customer", tenant.name)["left_out"]
    assert {one["object"] for one in notes if "suspended" in one["reason"]} == {tenant.name, second, late}
    assert [console(new, "GET", f"/domains/{name}")["domain"]["suspended"] for name in (tenant.name, second)] == [False, True]
    account = console(new, "GET", f"/accounts/{late}")
    assert account["disabled"] and account["imposed"]


def test_a_repeated_import_follows_a_changed_address(old, new, tmp_path):
    tenant = Tenant(old)
    image(old, "export", "--domain", tenant.name, tmp_path / "image")
    image(new, "import", tmp_path / "image")
    cli(new, "account", "address", "add", tenant.ann["username"], f"anna@{tenant.name}")
    cli(new, "account", "change", tenant.ann["username"], "--primary", "anna")
    cli(new, "account", "address", "remove", tenant.ann["username"], tenant.ann["address"])
    append(old, tenant.ann, "INBOX", message("late"))
    image(old, "export", "--account", tenant.ann["address"], tmp_path / "single")
    for name, messages in [("image", 0), ("single", 1)]:
        done = image(new, "import", tmp_path / name, "--customer", tenant.name)
        assert (done["created"], done["messages"]) == ([], messages)


def test_no_image_brings_back_an_account_that_was_erased_under_its_new_id(old, new, tmp_path):
    tenant = Tenant(old)
    bob = tenant.bob["address"]
    image(old, "export", "--domain", tenant.name, tmp_path / "domain")
    image(old, "export", "--account", bob, tmp_path / "single")
    image(new, "import", tmp_path / "domain")
    cli(new, "erase", "account", bob, "--confirm", bob)
    assert "erased" in image(new, "import", tmp_path / "single", "--customer", tenant.name, code="invalid-argument")["error"]
    cli(new, "domain", "delete", tenant.name, "--confirm", tenant.name, "--purge")
    created = image(new, "import", tmp_path / "domain")["created"]
    assert f"account {tenant.ann['address']}" in created and f"account {bob}" not in created


@pytest.mark.parametrize("is_imported", [False, True])
def test_an_image_with_the_ids_of_another_customer_does_not_reach_it(old, new, tmp_path, is_imported):
    source = old if is_imported else new
    victim, author = Tenant(source), Tenant(new)
    if is_imported:
        image(old, "export", "--customer", victim.name, tmp_path / "first")
        image(new, "import", tmp_path / "first")
    append(source, victim.ann, "INBOX", message("planted"))
    subjects = {"account": victim.ann["address"], "domain": victim.name, "customer": victim.name}
    for kind, name in subjects.items():
        image(source, "export", f"--{kind}", name, tmp_path / kind)
    expunge(source, victim.ann, "INBOX", "1")

    def state():
        return folders(new, by_address(victim.ann)), len(cli(new, "customer", "list"))

    before = state()
    for kind in subjects:
        assert "--customer" in image(new, "import", tmp_path / kind, code="invalid-argument")["error"]
        done = new.command("backup", "import", tmp_path / kind, "--no-encryption", "--customer", author.name, check=False)
        assert done.returncode and "another customer" in done.stdout + done.stderr
    assert "no customer" in image(new, "import", tmp_path / "domain", "--customer", "nobody", code="invalid-argument")["error"]

    # Under a free name, the same IDs become objects of the author, and attract nothing of the victim's.
    free = "zz" + victim.name[2:]
    forged = forge(tmp_path / "domain", lambda is_node, item: item.replace(victim.name.encode(), free.encode()) if is_node else item)
    assert f"domain {free}" in image(new, "import", forged, "--customer", author.name)["created"]
    assert state() == before
    done = image(new, "import", tmp_path / "domain", "--customer", victim.name)
    assert (done["created"], done["messages"]) == ([], 1) and state() != before


def test_an_object_of_an_image_cannot_decompress_beyond_the_limit(old, new, tmp_path):
    image(old, "export", "--domain", Tenant(old).name, path := tmp_path / "image")
    image(new, "import", forge(path, lambda _, item: item, padding=256 << 20), code="damaged")
    assert image(new, "import", forge(path, lambda _, item: item, padding=60 << 20))["created"]
