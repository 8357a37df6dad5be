"""Tests the built-in languages, and those that an operator imports."""

import html
import json
import re

import pytest

import mail
from api import local, network
from nodes import Node
from tenants import Tenant, console, home
from test_filter import await_directory
from test_notices import inbox

pytestmark = pytest.mark.tier("full", "three_nodes", "any_driver")

SPANISH = """\
welcome-subject = Su cuenta { $login }
    Bcc: other@example.org
unsubscribe-invalid-title = <b>Enlace</b> no válido
"""


def folder(path, **files):
    path.mkdir()
    for name, text in files.items():
        (path / name.replace("_", ".")).write_text(text)
    return str(path)


def choose(server, account, language):
    status, body = local(server, "PATCH", f"/api/v1{home(account)}/preferences", {"language": language})
    return status if status == 200 else json.dumps(body)


def welcome(server, account):
    """Returns a new welcome mail of the account."""
    before = len(inbox(server, account))
    assert local(server, "POST", f"/api/v1{home(account)}/welcome", {})[0] == 202
    return mail.wait_for(lambda: inbox(server, account)[before:], "the welcome mail")[0]


def page(node, path, accepted=""):
    return network(node, None, "GET", path, headers={"accept-language": accepted})[1].decode()


def offered(node):
    listed = re.search(r'<meta name="languages" content="([^"]*)"', page(node, "/"))[1]
    return {one["tag"]: one for one in json.loads(html.unescape(listed))}


def test_mail_and_public_pages_are_dutch_and_german(server):
    ours = Tenant(server)
    for account, language, word in [(ours.ann, "nl", "e-mailaccount"), (ours.bob, "de", "konto")]:
        assert choose(server, account, language) == 200
        message = welcome(server, account)
        assert message["Content-Language"] == language and word in message["Subject"].lower()
    for accepted, language in [("fr;q=0.5, nl-BE", "nl"), ("de;q=0, xx", "en"), ("DE-at, en;q=0.9", "de")]:
        assert f'<html lang="{language}">' in page(server, "/unsubscribe/0", accepted)
    assert "Deze link is ongeldig" in page(server, "/unsubscribe/0?lang=nl", "de")


def test_an_imported_language_serves_on_every_node_until_it_is_deleted(server, tmp_path):
    ours = Tenant(server)
    assert "invalid-choice" in choose(server, ours.ann, "es")
    files = folder(tmp_path / "es", mail_ftl="\ufeff" + SPANISH.replace("\n", "\r\n"),
                   pages_ftl="sign-in-title = Entrar\nwm-compose = Redactar\n")
    assert "needs its name" in server.command("language", "import", "es", files, check=False).stderr
    server.command("language", "import", "ES", files, "--name", "Español")
    assert choose(server, ours.ann, "es") == 200
    await_directory(server)

    message = welcome(server, ours.ann)
    assert message["Subject"] == f"Su cuenta {ours.ann['address']} Bcc: other@example.org" and not message["Bcc"]
    assert message["Content-Language"] == "es" and "Welcome to your mail account" in message.get_content()
    for node in server.nodes:
        text = page(node, "/unsubscribe/0", "es-MX")
        assert "<b>" not in text and "<b>Enlace</b> no válido" in html.unescape(text) and "Check that you" in text
        version = offered(node)["es"]["version"]
        assert page(node, f"/branding/texts/es/public/{version}") == "sign-in-title = Entrar\n"
    server.command("language", "export", str(tmp_path / "back"), "--language", "es")
    assert (tmp_path / "back/mail.ftl").read_text() == SPANISH

    server.command("domain", "change", ours.name, "--language", "fr")
    server.command("language", "delete", "es")
    await_directory(server)
    assert welcome(server, ours.ann)["Content-Language"] == "fr" and "es" not in offered(server)
    assert console(server, "PATCH", f"{home(ours.ann)}/preferences", {"theme": "dark"})["language"] == "es"
    assert server.command("language", "delete", "es", check=False).returncode != 0


def test_a_correction_changes_only_its_text(server, tmp_path):
    ours = Tenant(server)
    choose(server, ours.ann, "nl")
    assert welcome(server, ours.ann)["Subject"].startswith("Uw e-mailaccount")
    server.command("language", "import", "nl", folder(tmp_path / "nl", mail_ftl="account-settings = Zie { $pages }\n"))
    await_directory(server)
    text = welcome(server, ours.ann).get_content()
    assert "Welkom bij" in text and "Zie http" in text
    server.command("language", "delete", "nl")
    await_directory(server)
    assert "Zie http" not in welcome(server, ours.ann).get_content()


def test_the_template_can_be_imported_and_errors_name_their_line(server, tmp_path):
    template = str(tmp_path / "template")
    server.command("language", "export", template)
    assert "wm-compose = New message" in (tmp_path / "template/pages.ftl").read_text()
    assert "exists" in server.command("language", "export", template, check=False).stderr
    server.command("language", "import", "en-GB", template, "--name", "British English")
    server.command("language", "delete", "en-GB")

    files = folder(tmp_path / "bad", mail_ftl="# A note\n\nreset-subject = { $name }\nreset-body = No link\n-a = {{ 1 }}\n",
                   pages_ftl="save = Spara\ncancel = {\nsafe = Spara\n", help_txt="# for-owners Ägare\n\n## gone Borta\n")
    result = server.command("language", "import", "sv", files, "--name", "Svenska", check=False)
    assert result.returncode != 0
    for words in ["mail.ftl:3: reset-subject: unknown variable $name; this message has $login", "mail.ftl:4: reset-body",
                  "mail.ftl:5: -a: nested", "pages.ftl:2: invalid Fluent", "pages.ftl:3: safe", "help.txt:3: "]:
        assert words in result.stderr
    assert "Svenska" not in server.command("language", "list").stdout
    stray = folder(tmp_path / "stray", sv_ftl="save = Spara\n")
    assert "sv.ftl" in server.command("language", "import", "sv", stray, check=False).stderr


@pytest.mark.tier("full", "any_driver")
def test_only_english_and_french_are_stored_before_the_upgrade(tmp_path):
    node = Node(tmp_path, shards=1, demo=False, config="[cluster]\nmax_format = 3\n")
    node.start()
    try:
        ours = Tenant(node)
        assert choose(node, ours.ann, "fr") == 200
        dutch = {"language": "nl"}
        for method, path, body in [
            ("PATCH", f"{home(ours.ann)}/preferences", dutch),
            ("POST", f"{home(ours.bob)}/welcome", dutch),
            ("POST", "/accounts", {"address": f"new@{ours.name}", "onboarding": dutch}),
            ("POST", "/domains", {"name": "new.test", "plan": "large"} | dutch),
            ("PATCH", f"/domains/{ours.name}", dutch),
            ("PATCH", f"/domains/{ours.name}/sending", dutch),
            ("PATCH", "/service-mail", dutch),
            ("PUT", "/languages/fr", {"mail": "digest-more = Suite\n"}),
        ]:
            assert "format-not-active" in json.dumps(local(node, method, f"/api/v1{path}", body)), path
        node.stop()
        node.config_file.write_text(node.config_file.read_text().replace("max_format = 3", "max_format = 0"))
        node.start()
        assert console(node, "GET", f"{home(ours.ann)}/preferences")["language"] == "fr"
        mail.wait_for(lambda: choose(node, ours.ann, "nl") == 200, "the new format")
        console(node, "PUT", "/languages/nl", {"mail": "welcome-subject = Hallo\n"})
        node.stop()
        node.start()
        assert welcome(node, ours.ann)["Subject"] == "Hallo"
    finally:
        node.stop()
