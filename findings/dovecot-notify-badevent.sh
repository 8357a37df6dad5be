#!/usr/bin/env bash
# Dovecot 2.3.19 names the unsupported event in BADEVENT, instead of the supported ones.
#
# Expected: NOTIFY with the event AnnotationChange gets NO [BADEVENT (MessageNew ...)], with a
#           parenthesized list of all events that the server supports (RFC 5465 §3.1, §8).
# Seen:     NO [BADEVENT AnnotationChange], without parentheses. A client that retries with the
#           listed events asks for the one event that cannot work.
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
chmod -R a+rwX Maildir
as=()
[ "$(id -u)" != 0 ] || as=(setpriv --reuid 65534 --regid 65534 --clear-groups)
seen=$({
  printf '%s\r\n' 'a NOTIFY SET (personal (MessageNew MessageExpunge AnnotationChange))' 'b LOGOUT'
  sleep 3 # The server stops at the end of its input.
} | "${as[@]}" env -i USER=tester HOME="$work" LD_LIBRARY_PATH="$work/root/usr/lib/dovecot" \
  root/usr/lib/dovecot/imap -O -o "mail_location=maildir:$work/Maildir" -o "base_dir=$work/run" \
  -o stats_writer_socket_path= -o ssl=no | grep -o '^a [^]]*]')
echo "$seen"
[ "$seen" = "a NO [BADEVENT AnnotationChange]" ]
