"""Verifies DKIM signatures with dkimpy and Mail::DKIM, and collects what a relay host receives."""

import itertools
import json
import subprocess

import dkim

from mail import wait_for
from programs import require

# The length is fixed, so that the line breaks in a notice do not depend on the tests that ran before.
RECIPIENTS = (f"to{number:04}@elsewhere.test" for number in itertools.count())

# Prints the result for the first signature of each file. A resolver object stands in for the DNS.
MAIL_DKIM = r"""
use strict; use Mail::DKIM::Verifier; use Net::DNS;
my ($name, $text) = @ARGV;
sub Fixed::errorstring { "NOERROR" }
sub Fixed::send {
    my $packet = Net::DNS::Packet->new($_[1], "TXT");
    $packet->push(answer => Net::DNS::RR->new(name => $name, type => "TXT", txtdata => [unpack "(a255)*", $text]))
        if $_[1] eq $name;
    $packet;
}
Mail::DKIM::DNS::resolver(bless {}, "Fixed");
while (my $path = <STDIN>) {
    chomp $path;
    open my $file, "<:raw", $path or die;
    my $verifier = Mail::DKIM::Verifier->new;
    $verifier->PRINT(do { local $/; <$file> });
    $verifier->CLOSE;
    my ($first) = $verifier->signatures;
    print $first ? $first->result_detail =~ s/\s+/ /gr : "none", "\n";
}
"""


def keys(server, verb, domain, *arguments, **options):
    """Runs `estafette domain dkim`, and returns the keys of the domain."""
    return json.loads(server.command("domain", "dkim", verb, domain, *arguments, "--json", **options).stdout)


def signers(message, published):
    """Returns the domain and selector of each signature, or `None` where dkimpy rejects one."""
    records = {f"{key['record_name']}.".encode(): key["record_value"].encode() for key in published}
    parsed, found = dkim.DKIM(message), []
    for index in range(sum(name.lower() == b"dkim-signature" for name, _ in parsed.headers)):
        try:
            is_valid = parsed.verify(index, dnsfunc=lambda name, timeout: records.get(name))
        except dkim.ValidationError:
            is_valid = False
        found.append((parsed.domain.decode(), parsed.selector.decode()) if is_valid else None)
    return found


def mail_dkim(messages, key, folder):
    """Returns the result of Mail::DKIM for the first signature of each message."""
    paths = [folder / f"{number}.eml" for number in range(len(messages))]
    for path, message in zip(paths, messages):
        path.write_bytes(message)
    require("Mail::DKIM")
    done = subprocess.run(["perl", "-e", MAIL_DKIM, key["record_name"], key["record_value"]], text=True, check=True,
                          input="".join(f"{path}\n" for path in paths), stdout=subprocess.PIPE, timeout=900)
    for path in paths:
        path.unlink()
    return done.stdout.splitlines()


def arrival(relay, recipient):
    """Waits for a message to `recipient` at a `test_relay.Relay`. Returns its sender and its text."""
    def found():
        return next((one for one in relay.messages if recipient in one[1]), None)

    one = wait_for(found, f"the arrival of mail for {recipient}")
    relay.messages.remove(one)
    return one[0].split(b"<", 1)[1].rsplit(b">", 1)[0].decode(), one[2]
