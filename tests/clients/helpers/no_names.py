"""A stub DNS server for tests that do not depend on DNS.

No domain publishes a sender policy. All other queries are refused, which does not affect the spam
score.
"""

import socket
import threading

TXT = b"\x00\x10"
NO_SUCH_NAME, REFUSED = 3, 5


def start():
    """Starts the server and returns its loopback port. The server runs until the process exits."""
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.bind(("127.0.0.1", 0))

    def serve():
        while True:
            asked, client = listener.recvfrom(4096)
            # RFC 1035 §4.1: a header of 12 bytes, then a name that ends with 0, a type and a class.
            question = asked[12:asked.find(0, 12) + 5]
            code = NO_SUCH_NAME if question[-4:-2] == TXT else REFUSED
            listener.sendto(asked[:2] + bytes([0x85, 0x80 | code, 0, 1]) + bytes(6) + question, client)

    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname()[1]
