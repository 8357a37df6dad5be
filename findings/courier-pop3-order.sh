#!/usr/bin/env bash
# Courier 1.0.16 lists messages in another order over POP3 than over IMAP, although one IMAP session
# appended them one after the other.
#
# Expected: both protocols list the messages in the order of their arrival.
# Seen:     a message appended 0.03 s into a second follows, in POP3, one appended 0.15 s into it. The
#           file names hold the microseconds without leading zeros, and POP3 sorts them as text.
#           A migration tool that pairs POP3 unique IDs with IMAP UIDs by position swaps the two.
#
# Needs Debian 12 with libgdbm6 and python3.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download courier-imap=5.0.13+1.0.16-3+b6 courier-pop=1.0.16-3+b6 \
  courier-authlib libcourier-unicode4 libgamin0 libidn12
for package in *.deb; do dpkg-deb -x "$package" root; done
mkdir -p Maildir/{cur,new,tmp}
LD_LIBRARY_PATH=$(find "$work/root" -name 'lib*.so*' -printf '%h:') \
  AUTHENTICATED=user TCPREMOTEIP=127.0.0.1 TCPREMOTEPORT=1 timeout 60 python3 - <<'PYTHON'
import imaplib, os, re, subprocess, time

imap = imaplib.IMAP4_stream("root/usr/bin/imapd Maildir 2>/dev/null")
imap.select()
second = int(time.time()) + 2
for subject, offset in ((b"first", 0.03), (b"second", 0.15)):
    time.sleep(max(0, second + offset - time.time()))
    imap.append("INBOX", None, None, b"Subject: %s\r\n\r\ntext\r\n" % subject)
imap.select()
over_imap = re.findall(r"Subject: (\w+)", str(imap.fetch("1:2", "(BODY.PEEK[])")))
imap.logout()

pop3 = subprocess.run(["root/usr/lib/courier/courier/courierpop3d", "Maildir"], capture_output=True, text=True,
                      input="TOP 1 0\r\nTOP 2 0\r\nQUIT\r\n")
over_pop3 = re.findall(r"Subject: (\w+)", pop3.stdout)
print("files:", *(name.split("P")[0] for name in sorted(os.listdir("Maildir/cur"))))
print("IMAP:", *over_imap)
print("POP3:", *over_pop3)
assert over_imap == ["first", "second"] and over_pop3 == ["second", "first"]
PYTHON
