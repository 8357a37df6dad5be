#!/usr/bin/env bash
# OpenSMTPD 6.8.0p2 refuses an unknown virtual user as a problem of a mailing list, and a foreign domain
# with the words that it also has for an unknown system user.
#
# Expected: 550 5.1.1 for an unknown user, and another reply for a refusal to relay (RFC 3463 §3.2, §3.8).
# Seen:     "524 5.2.4 Mailing list expansion problem" for the virtual user, and "550 Invalid recipient"
#           for the two others. A callout cannot tell an unknown user from a wrong setting by the reply.
#
# Needs Debian 12, root, libevent-2.1-7 and python3.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download opensmtpd
dpkg-deb -x opensmtpd_*.deb root
cat >smtpd.conf <<'END'
listen on 127.0.0.1 port 25 hostname mx.test
table users { "ann@virtual.test" = root }
action "virtual" maildir virtual <users>
action "system" maildir
match from any for domain "virtual.test" action "virtual"
match from any for domain "system.test" action "system"
END
cat >ask.py <<'END'
import smtplib
client = smtplib.SMTP("127.0.0.1", 25, "client.test", 30)
client.ehlo()
client.mail("")
replies = [client.rcpt(f"nemo@{name}.test") for name in ("virtual", "system", "foreign")]
print(*replies, sep="\n")
assert replies[0][0] == 524 and all(text.startswith(b"Invalid recipient") for _, text in replies[1:])
END
timeout 60 unshare --mount --net --uts --pid --fork --kill-child bash -ec '
  cp -a /etc etc && mount --bind etc /etc
  mount -t tmpfs none /var && mount -t tmpfs none /run && mkdir -p /var/lib/opensmtpd/empty /var/spool /var/run
  ip link set lo up && hostname mx.test && echo "127.0.0.1 localhost mx.test" >/etc/hosts
  for user in opensmtpd opensmtpq; do id $user &>/dev/null || useradd --system $user; done
  "$PWD/root/usr/sbin/smtpd" -d -f "$PWD/smtpd.conf" 2>log &
  sleep 10
  python3 ask.py || { cat log; exit 1; }'
