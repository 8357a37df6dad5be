"""A plain CardDAV and CalDAV client, for what the real clients cannot send or do not show."""

import http.client
import re
import types
import xml.etree.ElementTree as tree

from jmap import basic

NAMESPACES = 'xmlns:D="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav" xmlns:A="urn:ietf:params:xml:ns:carddav"'


def card(uid, name="Zoé", *lines):
    return "\r\n".join(["BEGIN:VCARD", "VERSION:3.0", f"UID:{uid}", f"FN:{name}", f"N:{name};;;;", *lines, "END:VCARD", ""])


def component(uid, *lines, start="DTSTART:20900301T100000Z"):
    return ["BEGIN:VEVENT", f"UID:{uid}", "DTSTAMP:20260101T000000Z", start, *lines, "END:VEVENT"]


def calendar(*lines):
    return "\r\n".join(["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:-//test//EN", *lines, "END:VCALENDAR", ""])


def event(uid, *lines, **options):
    return calendar(*component(uid, *lines, **options))


def unfolded(text):
    return re.sub(r"\r?\n[ \t]", "", text)


class Dav:
    """Each request goes to any node of `server`."""

    def __init__(self, server, account, headers=None):
        self.server, self.headers = server, basic(account) if headers is None else headers
        self.books, self.calendars = (f"/dav/{home}/{account['username']}/" for home in ("addressbooks", "calendars"))
        self.book, self.calendar = self.books + "default/", self.calendars + "default/"
        self.tls = server.tls()

    def __call__(self, method, path, body=None, **headers):
        connection = http.client.HTTPSConnection(*self.server.address("https"), context=self.tls, timeout=60)
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method, path, body.encode() if isinstance(body, str) else body, self.headers | headers)
        response = connection.getresponse()
        return types.SimpleNamespace(status=response.status, headers=response.headers, text=response.read().decode())

    def put(self, path, body, **headers):
        response = self("PUT", path, body, **headers)
        assert response.status in (201, 204), response.text
        return response

    def xml(self, method, path, root, content, **headers):
        return self(method, path, f"<{root} {NAMESPACES}>{content}</{root}>", **headers)

    def multistatus(self, *request, **headers):
        """Returns the responses by the last segment of their URL, and the sync token."""
        response = self.xml(*request, **headers)
        assert response.status == 207, response.text
        root = tree.fromstring(response.text)
        def name(one):
            return one.findtext("{DAV:}href").rstrip("/").rsplit("/", 1)[1]
        return {name(one): one for one in root.findall("{DAV:}response")}, root.findtext("{DAV:}sync-token")

    def find(self, path, properties="<D:getetag/>", depth="1"):
        return self.multistatus("PROPFIND", path, "D:propfind", f"<D:prop>{properties}</D:prop>", depth=depth)[0]

    def sync(self, path, token="", more=""):
        """Returns whether each changed object exists, and the new token."""
        content = f"<D:sync-token>{token}</D:sync-token>{more}<D:prop><D:getetag/></D:prop>"
        found, token = self.multistatus("REPORT", path, "D:sync-collection", content)
        return {name: one.find("{DAV:}propstat") is not None for name, one in found.items()}, token

    def expand(self, start, end):
        """Returns the text of each event in the range, or else its status."""
        times = f'start="{start}" end="{end}"'
        content = (f"<D:prop><C:calendar-data><C:expand {times}/></C:calendar-data></D:prop><C:filter><C:comp-filter name='VCALENDAR'>"
                   f"<C:comp-filter name='VEVENT'><C:time-range {times}/></C:comp-filter></C:comp-filter></C:filter>")
        found = self.multistatus("REPORT", self.calendar, "C:calendar-query", content)[0]
        return {name: one.findtext(".//{*}calendar-data") or one.findtext("{DAV:}status") for name, one in found.items()}

    def used(self):
        return int(self.find(self.book, "<D:quota-used-bytes/>", "0")["default"].findtext(".//{DAV:}quota-used-bytes"))
