#!/usr/bin/env bash
# Dovecot 2.3.19 does not find a message by the exact text of its From header.
#
# Expected: with "From: Bob Stone <bob@example.net>", SEARCH FROM "Bob Stone <bob@example.net>" is
#           a hit, because FROM matches a substring of the field (RFC 3501 §6.4.4).
# Seen:     no hit. The search succeeds only with quotes around the name, which the message does
#           not have. HEADER From finds the text as written.
#
# Needs Debian 12 with the shared libraries that dovecot-core depends on.
set -euo pipefail
version=1:2.3.19.1+dfsg1-2.1+deb12u7
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download "dovecot-core=$version" "dovecot-imapd=$version"
for package in *.deb; do dpkg-deb -x "$package" root; done
mkdir -p Maildir/{cur,new,tmp}
printf 'From: Bob Stone <bob@example.net>\n\nx\n' >Maildir/cur/1.here:2,S
chmod -R a+rwX Maildir
as=()
[ "$(id -u)" != 0 ] || as=(setpriv --reuid 65534 --regid 65534 --clear-groups)
seen=$({
  printf '%s\r\n' 'a SELECT INBOX' \
    'b SEARCH FROM "Bob Stone <bob@example.net>"' \
    'c SEARCH FROM "\"Bob Stone\" <bob@example.net>"' \
    'd SEARCH HEADER From "Bob Stone <bob@example.net>"' 'e LOGOUT'
  sleep 3 # The server stops at the end of its input.
} | "${as[@]}" env -i USER=tester HOME="$work" LD_LIBRARY_PATH="$work/root/usr/lib/dovecot" \
  root/usr/lib/dovecot/imap -O -o "mail_location=maildir:$work/Maildir" -o "base_dir=$work/run" \
  -o stats_writer_socket_path= -o ssl=no | tr -d '\r' | grep '^\* SEARCH')
echo "$seen"
[ "$seen" = "* SEARCH
* SEARCH 1
* SEARCH 1" ]
