"""Runs Debian's Roundcube on PHP's built-in web server, and uses it as a browser would."""

import html.parser
import http.cookiejar
import json
import os
import re
import socket
import subprocess
import urllib.parse
import urllib.request

import mail
import programs
from nodes import free_port

# `deploy/test` unpacks the packages here.
PACKAGES = programs.folder("roundcube")
PROGRAM = PACKAGES / "usr/share/roundcube"
ANSWER_SECONDS_MAX = 120
# PHP's server runs this for every request. Returning false makes it serve a file.
ROUTER = """<?php
if (parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH) != '/') return false;
define('INSTALL_PATH', $_SERVER['DOCUMENT_ROOT'] . '/');
require INSTALL_PATH . 'index.php';
"""


class Roundcube:
    """An installation with its own settings, database and logs. Its message cache needs QRESYNC."""

    def __init__(self, folder, server):
        assert PROGRAM.is_dir(), f"{PROGRAM} does not exist; `deploy/test full` unpacks it"
        self.folder, self.port = folder, free_port("127.0.0.1")
        self.url = f"http://127.0.0.1:{self.port}/"
        tls = {"ssl": {"cafile": server.ca}}
        settings = {
            "db_dsnw": f"sqlite:///{folder}/roundcube.db", "log_dir": str(folder), "temp_dir": str(folder),
            "imap_host": f"ssl://localhost:{server.address('imaps')[1]}", "imap_conn_options": tls,
            "smtp_host": f"ssl://localhost:{server.address('submissions')[1]}", "smtp_conn_options": tls,
            "managesieve_host": f"tls://localhost:{server.address('managesieve')[1]}", "managesieve_conn_options": tls,
            "plugins": ["managesieve"], "managesieve_vacation": 1, "imap_cache": "db", "messages_cache": "db",
            "imap_debug": True, "language": "en_US"}
        (folder / "settings.json").write_text(json.dumps(settings))
        (folder / "config.inc.php").write_text(
            "<?php $config = json_decode(file_get_contents(__DIR__ . '/settings.json'), true);")
        for name in ("defaults.inc.php", "mimetypes.php"):
            (folder / name).symlink_to(PACKAGES / "etc/roundcube" / name)
        (folder / "router.php").write_text(ROUTER)

    def __enter__(self):
        programs.require("roundcube")
        with open(self.folder / "php.log", "wb") as log:
            self.process = subprocess.Popen(
                ["php", "-S", f"127.0.0.1:{self.port}", "-t", PROGRAM, self.folder / "router.php"],
                stdout=log, stderr=log, env=os.environ | {"ROUNDCUBE_CONFIG_DIR": str(self.folder)})
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def take_log(self, name):
        """Returns and removes the log `imap` or `errors`."""
        path = self.folder / f"{name}.log"
        text = path.read_text(errors="replace") if path.exists() else ""
        path.unlink(missing_ok=True)
        return text


class Form(html.parser.HTMLParser):
    """The values that a browser would submit for a page, by the names of their fields."""

    def __init__(self, page):
        super().__init__()
        self.fields, self.select, self.area = {}, None, None
        self.feed(page)

    def handle_starttag(self, tag, attributes):
        attributes = dict(attributes)
        name, value = attributes.get("name"), attributes.get("value") or ""
        if tag == "input" and name and (attributes.get("type") not in ("checkbox", "radio") or "checked" in attributes):
            self.fields[name] = value
        elif tag == "select":
            self.select = name
        elif tag == "option" and self.select and ("selected" in attributes or self.select not in self.fields):
            self.fields[self.select] = value
        elif tag == "textarea" and name:
            self.area, self.fields[name] = name, ""

    def handle_data(self, data):
        if self.area:
            self.fields[self.area] += data

    def handle_endtag(self, _):
        self.area = None


class Browser:
    """A session of one user."""

    def __init__(self, roundcube, account):
        mail.wait_for(roundcube.is_listening, "the start of PHP")
        cookies = urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar())
        self.opener = urllib.request.build_opener(cookies, urllib.request.ProxyHandler({}))
        self.url, self.token = roundcube.url, ""
        page = self.submit(self.open("_task=login"), "_task=login", _user=account["address"], _pass=account["password"])
        assert '"task":"mail"' in page, roundcube.take_log("errors")

    def open(self, query, fields=None):
        body = None if fields is None else urllib.parse.urlencode(fields).encode()
        request = urllib.request.Request(f"{self.url}?{query}", body, {"X-Roundcube-Request": self.token})
        with self.opener.open(request, timeout=ANSWER_SECONDS_MAX) as response:
            page = response.read().decode()
        if token := re.search(r'"request_token":"(\w+)"', page):
            self.token = token.group(1)
        return page

    def submit(self, page, query, **changes):
        """Submits the fields of a page, some of them changed."""
        return self.open(query, Form(page).fields | changes)

    def call(self, query, fields=None):
        """Makes a request as Roundcube's script does, and returns the code that it would run."""
        return json.loads(self.open(f"_task=mail&_remote=1&{query}", fields)).get("exec", "")

    def sort(self, order, threads=0):
        """Chooses the order of the inbox, such as `date_ASC`, as the dialog of list options does."""
        values = {"_value[sort]": order, "_value[threads]": threads, "_value[mbox]": "INBOX"}
        self.call("_action=save-pref", {"_name": "list_params", **values})

    def rows(self, query):
        """Returns the columns and flags of the messages in a list, in order and keyed by UID."""
        found = re.findall(r"^this\.add_message_row\((.*)\);$", self.call(query), re.MULTILINE)
        return {int(uid): columns | flags for uid, columns, flags, _ in (json.loads(f"[{row}]") for row in found)}
