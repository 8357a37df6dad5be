"""Drives a program that needs a terminal, in a tmux server of its own."""

import contextlib
import shlex
import subprocess
import tempfile

from mail import wait_for

COMMAND_SECONDS_MAX = 30
COLUMNS, LINES = 160, 50


class Terminal:
    def __init__(self, socket):
        self.socket = socket

    def tmux(self, *arguments, check=True):
        return subprocess.run(["tmux", "-u", "-f", "/dev/null", "-S", self.socket, *arguments], capture_output=True, text=True,
                              check=check, timeout=COMMAND_SECONDS_MAX).stdout

    def screen(self):
        return self.tmux("capture-pane", "-p")

    def press(self, *keys):
        """Takes the names that tmux gives to keys, such as `Enter`."""
        self.tmux("send-keys", *keys)

    def enter(self, line):
        self.tmux("send-keys", "-l", line)
        self.press("Enter")

    def until(self, check, what):
        """Waits for a condition. A failure shows the screen."""
        try:
            return wait_for(check, what)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.screen()}") from None

    def shows(self, text):
        self.until(lambda: text in self.screen(), f"the text {text!r}")


@contextlib.contextmanager
def terminal(command, **environment):
    """Runs a command until the block ends. The screen remains if the command exits."""
    # The path of a socket has at most 107 bytes, which that of a test's folder can exceed.
    with tempfile.TemporaryDirectory(prefix="estafette-tmux-") as folder:
        made = Terminal(f"{folder}/socket")
        line = shlex.join(["env", "LANG=C.UTF-8", *(f"{name}={value}" for name, value in environment.items()), *map(str, command)])
        made.tmux("start-server", ";", "set-option", "-g", "remain-on-exit", "on", ";",
                  "new-session", "-d", "-x", str(COLUMNS), "-y", str(LINES), line)
        try:
            yield made
        finally:
            made.tmux("kill-server", check=False)
