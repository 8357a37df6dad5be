#!/usr/bin/env bash
# Thunderbird 153 tells a scheduling CalDAV server not to send the answer to a mailed invitation, and sends
# none itself.
#
# Expected: on Accept, either the stored event leaves the answer to the server, or it has
#           ORGANIZER;SCHEDULE-AGENT=CLIENT and Thunderbird mails the answer (RFC 6638 §7.1).
# Seen:     with calendar-auto-schedule, the event has that parameter and no mail is sent. Without it,
#           the event has no such parameter and the answer is mailed.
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
cat > accept.js <<'JS'
const { cal } = ChromeUtils.importESModule("resource:///modules/calendar/calUtils.sys.mjs");
const { CalItipEmailTransport } = ChromeUtils.importESModule("resource:///modules/CalItipEmailTransport.sys.mjs");
const [url, uid] = arguments;
let mails = 0;
// Every scheduling mail leaves through this method.
CalItipEmailTransport.prototype.sendItems = () => Boolean(++mails);
const calendar = cal.manager.createCalendar("caldav", Services.io.newURI(url));
calendar.id = uid;
calendar.setProperty("imip.identity.key", "id1");
return (async () => {
  const { setTimeout } = ChromeUtils.importESModule("resource://gre/modules/Timer.sys.mjs");
  calendar.refresh();
  for (let tries = 0; tries < 200 && !calendar.wrappedJSObject.checkedServerInfo; tries++) {
    await new Promise(resolve => setTimeout(resolve, 100));
  }
  const message = Cc["@mozilla.org/calendar/itip-item;1"].createInstance(Ci.calIItipItem);
  message.init(["BEGIN:VCALENDAR", "VERSION:2.0", "PRODID:x", "METHOD:REQUEST", "BEGIN:VEVENT", `UID:${uid}`, "SUMMARY:Tea",
    "DTSTAMP:20260101T000000Z", "DTSTART:20900301T100000Z", "ORGANIZER:mailto:bob@example.net",
    "ATTENDEE;RSVP=TRUE:mailto:ann@example.org", "END:VEVENT", "END:VCALENDAR", ""].join("\r\n"));
  message.receivedMethod = "REQUEST";
  message.targetCalendar = calendar;
  const accept = await new Promise(resolve => cal.itip.processItipItem(message, (_item, _status, action) => resolve(action)));
  await new Promise(resolve => accept({ onOperationComplete: resolve }, "ACCEPTED", { responseMode: Ci.calIItipItem.AUTO }));
  return mails;
})();
JS
seen=$(python3 - <<'PYTHON'
import http.server, json, os, pathlib, socket, subprocess, threading, time

stored = {}

class Server(http.server.BaseHTTPRequestHandler):
    def body(self):
        return self.rfile.read(int(self.headers.get("content-length", 0))).decode()

    def answer(self, status, body=""):
        classes = "1, calendar-access" + ", calendar-auto-schedule" * self.path.startswith("/scheduling/")
        self.send_response(status)
        for name, value in ("content-type", "application/xml"), ("content-length", len(body)), ("dav", classes):
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def describe(self, href, properties):
        self.body()
        self.answer(207, f"""<multistatus xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav"><response><href>{href}</href>
            <propstat><prop>{properties}</prop><status>HTTP/1.1 200 OK</status></propstat></response></multistatus>""")

    def do_PROPFIND(self):
        self.describe(self.path, "<resourcetype><collection/><C:calendar/></resourcetype>")

    def do_REPORT(self):
        href = next(href for href in stored if href.startswith(self.path))
        self.describe(href, f'<getetag>"1"</getetag><C:calendar-data>{stored[href]}</C:calendar-data>')

    def do_PUT(self):
        stored[self.path] = self.body()
        self.answer(201)

    def do_OPTIONS(self):
        self.answer(200)

    def log_message(self, *_):
        pass

def receive():
    length = b"".join(iter(lambda: marionette.read(1) or b":", b":"))
    return json.loads(marionette.read(int(length)))

def ask(command, **parameters):
    message = json.dumps([0, 1, command, parameters]).encode()
    marionette.write(b"%d:%s" % (len(message), message)), marionette.flush()
    _, _, error, result = receive()
    assert error is None, error
    return result

server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Server)
threading.Thread(target=server.serve_forever, daemon=True).start()
preferences = {
    "marionette.port": 0, "network.manage-offline-status": False, "mail.accountmanager.accounts": "account1",
    "mail.account.account1.server": "server1", "mail.account.account1.identities": "id1", "mail.identity.id1.useremail": "ann@example.org",
    "mail.server.server1.type": "pop3", "mail.server.server1.hostname": "127.0.0.1", "mail.server.server1.userName": "ann",
    "mail.server.server1.login_at_startup": False, "mail.accountmanager.defaultaccount": "account1"}
pathlib.Path("profile/user.js").write_text("".join(f"user_pref({json.dumps(k)}, {json.dumps(v)});\n" for k, v in preferences.items()))
command = "root/usr/lib/thunderbird/thunderbird", "--headless", "--no-remote", "--profile", "profile", "--marionette", "--remote-allow-system-access"
with subprocess.Popen(command, env=os.environ | {"HOME": os.getcwd()}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
    try:
        port, end = pathlib.Path("profile/MarionetteActivePort"), time.monotonic() + 60
        while not (port.exists() and port.read_text()) and time.monotonic() < end:
            time.sleep(0.2)
        marionette = socket.create_connection(("127.0.0.1", int(port.read_text())), timeout=60).makefile("rwb")
        receive(), ask("WebDriver:NewSession"), ask("Marionette:SetContext", value="chrome")
        for name in "plain", "scheduling":
            arguments = [f"http://127.0.0.1:{server.server_port}/{name}/calendar/", name]
            mails = ask("WebDriver:ExecuteScript", script=pathlib.Path("accept.js").read_text(), args=arguments, sandbox="system")["value"]
            print(f"{name}: mails {mails}, marked {'SCHEDULE-AGENT=CLIENT' in stored[f'/{name}/calendar/{name}.ics']}")
    finally:
        process.kill()
PYTHON
)
echo "$seen"
[ "$seen" = "plain: mails 1, marked False
scheduling: mails 0, marked True" ]
