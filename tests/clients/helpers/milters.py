"""Milters for tests: a scripted one, Rspamd and clamav-milter."""

import contextlib
import grp
import os
import pwd
import socketserver
import struct
import subprocess
import threading

from mail import wait_for

RSPAMD_CONFIG = """
lua = "FOLDER/rules.lua";
options { pidfile = "FOLDER/rspamd.pid"; tempdir = "FOLDER"; filters = ""; disable_hyperscan = true;
          disable_monitoring = true; dns { nameserver = ["127.0.0.1:9"]; } }
logging { type = "console"; level = "info"; }
actions { add_header = 6; rewrite_subject = 10; reject = 15; subject = "[spam] %s"; }
worker "rspamd_proxy" {
  bind_socket = "FOLDER/rspamd.socket"; milter = yes; count = 1;
  upstream "local" { default = yes; self_scan = yes; }
}
"""
# The subject names a score or an action. A header reports what Rspamd was told.
RSPAMD_RULES = """
rspamd_config:register_symbol{name = 'TEST', score = 1.0, callback = function(task)
  local seen = {tostring(task:get_from_ip()), task:get_user() or '-', task:get_queue_id(),
                task:get_recipients('smtp')[1].addr, #task:get_parts()[1]:get_raw_content()}
  task:set_milter_reply{add_headers = {['X-Seen'] = table.concat(seen, ' ')}, remove_headers = {['X-Drop'] = 0}}
  local order = task:get_subject():match('^[^:]*')
  if tonumber(order) then return true, tonumber(order) end
  task:set_pre_result(order, 'As ordered')
end}
"""


def add(name, value):
    return f"h{name}\0{value}\0".encode()


def change(index, name, value, code=b"m"):
    return code + struct.pack("!I", index) + add(name, value)[1:]


def table(name, address, more=""):
    return f'[[smtp.milters]]\nname = "{name}"\naddress = "{address}"\n{more}\n'


class Scripted(socketserver.ThreadingTCPServer):
    """Records the commands of its last connection, and responds to them as `answer` has set."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Dialogue)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.answer()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def answer(self, **responses):
        """Sets the packets for command codes. `None` among them closes the connection."""
        self.responses = {"O": [b"O" + struct.pack("!III", 6, 0x1FF, 0)], "D": [], "Q": [None]} | responses
        self.commands = []

    def saw(self, code):
        return [data for own, data in self.commands if own == code]


class Dialogue(socketserver.StreamRequestHandler):
    def handle(self):
        self.server.commands = commands = []
        with contextlib.suppress(ConnectionError):
            while length := self.rfile.read(4):
                packet = self.rfile.read(int.from_bytes(length, "big"))
                commands.append((chr(packet[0]), packet[1:]))
                for response in self.server.responses.get(chr(packet[0]), [b"c"]):
                    if response is None:
                        return
                    self.wfile.write(struct.pack("!I", len(response)) + response)


@contextlib.contextmanager
def daemon(socket, *command):
    log = socket.with_suffix(".log")
    with open(log, "wb") as output, subprocess.Popen(command, stdout=output, stderr=output, start_new_session=True) as process:
        try:
            wait_for(lambda: socket.exists() or process.poll() is not None, command[0], 90)
            assert process.poll() is None, log.read_text()
            yield socket
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, 9)


def rspamd(folder):
    (folder / "rspamd.conf").write_text(RSPAMD_CONFIG.replace("FOLDER", str(folder)))
    (folder / "rules.lua").write_text(RSPAMD_RULES)
    owner = ["-u", pwd.getpwuid(os.getuid()).pw_name, "-g", grp.getgrgid(os.getgid()).gr_name, "--insecure"]
    return daemon(folder / "rspamd.socket", "rspamd", "-f", *owner, f"--var=DBDIR={folder}", "-c", folder / "rspamd.conf")


def clamav_milter(folder, clamd):
    socket, config = folder / "milter.socket", folder / "milter.conf"
    config.write_text(f"Foreground true\nMilterSocket {socket}\nClamdSocket unix:{clamd}\nAddHeader Replace\n")
    return daemon(socket, "clamav-milter", "-c", config)
