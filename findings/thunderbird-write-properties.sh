#!/usr/bin/env bash
# Thunderbird 153 takes a CalDAV calendar for writable if the user may only change its properties.
#
# Expected: a calendar with the privileges read and write-properties is read-only. RFC 3744 §3.3 gives
#           write-properties only PROPPATCH; events need write-content or bind.
# Seen:     it stays writable, so Thunderbird offers changes that the server refuses. A calendar with
#           read alone is marked read-only.
#
# Needs Debian 12 with Python 3 and the libraries of the package thunderbird.
set -euo pipefail
version=1:153.9.0esr-1~deb12u1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download "thunderbird=$version"
dpkg-deb -x ./*.deb root
mkdir profile
seen=$(python3 - <<'PYTHON'
import http.server, json, os, pathlib, subprocess, threading, time

PRIVILEGES = {"read": ["read"], "properties": ["read", "write-properties"]}
checked = set()

class Server(http.server.BaseHTTPRequestHandler):
    def answer(self, status, body=""):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        self.send_response(status)
        for name, value in ("content-type", "application/xml"), ("content-length", len(body)), ("dav", "1, calendar-access"):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_PROPFIND(self):
        held = "".join(f"<privilege><{name}/></privilege>" for name in PRIVILEGES[self.path.split("/")[1]])
        self.answer(207, f"""<multistatus xmlns="DAV:"><response><href>{self.path}</href><propstat><prop>
            <resourcetype><collection/><calendar xmlns="urn:ietf:params:xml:ns:caldav"/></resourcetype>
            <current-user-privilege-set>{held}</current-user-privilege-set>
            </prop><status>HTTP/1.1 200 OK</status></propstat></response></multistatus>""")

    # Thunderbird sends this after it has read the privileges.
    def do_OPTIONS(self):
        checked.add(self.path.split("/")[1])
        self.answer(200)

    def log_message(self, *_):
        pass

server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Server)
threading.Thread(target=server.serve_forever, daemon=True).start()
preferences = {"network.manage-offline-status": False, "mail.provider.suppress_dialog_on_startup": True}
for name in PRIVILEGES:
    values = {"type": "caldav", "name": name, "uri": f"http://127.0.0.1:{server.server_port}/{name}/calendar/", "calendar-main-in-composite": True}
    preferences |= {f"calendar.registry.{name}.{key}": value for key, value in values.items()}
pathlib.Path("profile/user.js").write_text("".join(f"user_pref({json.dumps(k)}, {json.dumps(v)});\n" for k, v in preferences.items()))
saved = pathlib.Path("profile/prefs.js")
read_only = lambda: [name for name in PRIVILEGES if saved.exists() and f'registry.{name}.readOnly", true' in saved.read_text()]
command = "root/usr/lib/thunderbird/thunderbird", "--headless", "--no-remote", "--profile", "profile"
with subprocess.Popen(command, env=os.environ | {"HOME": os.getcwd()}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
    end = time.monotonic() + 90
    while not (len(checked) == 2 and read_only()) and time.monotonic() < end:
        time.sleep(0.2)
    # Preferences are saved with a delay.
    time.sleep(3)
    process.kill()
print("checked:", *sorted(checked))
print("read-only:", *read_only())
PYTHON
)
echo "$seen"
[ "$seen" = "checked: properties read
read-only: read" ]
