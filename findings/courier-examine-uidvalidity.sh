#!/usr/bin/env bash
# Courier IMAP 5.0.13 reports another UIDVALIDITY at each EXAMINE of a folder that was never selected.
#
# Expected: an unchanged folder keeps its UIDVALIDITY (RFC 3501 §2.3.1.1 strongly encourages this).
# Seen:     the value follows the clock until the first SELECT. A read-only client takes the folder
#           for a new one in each session, and downloads its mail again.
#
# Needs Debian 12 with libgdbm6.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download courier-imap=5.0.13+1.0.16-3+b6 courier-authlib libcourier-unicode4 libgamin0 libidn12
for package in *.deb; do dpkg-deb -x "$package" root; done
mkdir -p Maildir/{cur,new,tmp}
printf 'Subject: a\n\nb\n' >Maildir/new/1.a
libraries=$(find "$work/root" -name 'lib*.so*' -printf '%h:')
validity() {
  sleep 1
  printf '%s\r\n' "a $1 INBOX" 'b LOGOUT' |
    LD_LIBRARY_PATH=$libraries timeout 30 root/usr/bin/imapd Maildir 2>/dev/null | grep -o 'UIDVALIDITY [0-9]*'
}
seen=("$(validity EXAMINE)" "$(validity EXAMINE)" "$(validity SELECT)" "$(validity EXAMINE)")
printf '%s\n' "${seen[@]}"
[ "${seen[0]}" != "${seen[1]}" ] && [ "${seen[2]}" = "${seen[3]}" ]
