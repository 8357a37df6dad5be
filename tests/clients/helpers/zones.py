"""A DNS server for tests that serves zones from a table on loopback."""

import threading

from dnslib import QTYPE, RR, DNSError
from dnslib.server import BaseResolver, DNSLogger, DNSServer


class Zones(BaseResolver):
    """Serves records in zone-file syntax. Unlisted names do not exist. Queries for names with a
    suffix in `silent` get no response.
    """

    def __init__(self, text, port=0):
        self.port = port
        self.records = RR.fromZone(text)
        self.silent = set()
        self.asked = []
        self.lock = threading.Lock()

    def add(self, text):
        self.records += RR.fromZone(text)

    def resolve(self, request, handler):
        reply = request.reply()
        name, kind = request.q.qname, QTYPE[request.q.qtype]
        with self.lock:
            self.asked.append((str(name), kind))
        if str(name).endswith(tuple(self.silent)):
            raise DNSError("no answer")
        of_name = [record for record in self.records if record.rname == name]
        for record in of_name:
            if QTYPE[record.rtype] == kind:
                reply.add_answer(record)
        if not of_name:
            reply.header.rcode = 3
        return reply

    def __enter__(self):
        self.server = DNSServer(self, address="127.0.0.1", port=self.port, logger=DNSLogger("error"))
        self.server.start_thread()
        self.port = self.server.server.server_address[1]
        return self

    def __exit__(self, *_):
        self.server.stop()
        self.server.server.server_close()
