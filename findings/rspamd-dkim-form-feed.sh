#!/usr/bin/env bash
# Rspamd 3.4 computes a wrong DKIM body hash for a body that contains a form feed.
#
# Expected: relaxed canonicalization changes only spaces and tabs (RFC 6376 §3.4.4). The hash of a
#           body without them is that of its bytes, whatever other control characters it has.
# Seen:     that holds for a vertical tab, but not for a form feed. Rspamd's signature of such a
#           message has another hash. As a verifier, it likewise gave "body hash did not verify"
#           for a correctly signed message of the SpamAssassin corpus.
#
# Needs Debian 12 with openssl and the shared libraries that rspamd depends on.
set -euo pipefail
version=3.4-1
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download "rspamd=$version"
dpkg-deb -x rspamd_*.deb root
openssl genrsa -out key.pem 2048 2>/dev/null
share=$work/root/usr/share/rspamd
folders=(CONFDIR="$work/root/etc/rspamd" LOCAL_CONFDIR="$work/root/etc/rspamd" SHAREDIR="$share"
  LUALIBDIR="$share/lualib" RULESDIR="$share/rules" PLUGINSDIR="$share/plugins" DBDIR="$work")

# compare NAME BODY: says whether Rspamd signs the body with the hash of its bytes.
compare() {
  local correct signed
  printf 'From: a@example.org\r\nSubject: Pages\r\n\r\n%s' "$2" >message.eml
  correct=$(printf %s "$2" | openssl dgst -sha256 -binary | base64)
  signed=$(LD_LIBRARY_PATH=$work/root/usr/lib/rspamd root/usr/bin/rspamadm "${folders[@]/#/--var=}" \
    mime sign -d example.org -s key -k key.pem -o signature message.eml | grep -oP 'bh=\K[^;]+')
  [ -n "$signed" ] || return 1
  if [ "$signed" = "$correct" ]; then echo "$1: correct"; else echo "$1: wrong"; fi
}

seen=$(compare "vertical tab" $'one\vtwo\r\n' && compare "form feed" $'one\ftwo\r\n')
echo "$seen"
[ "$seen" = "vertical tab: correct
form feed: wrong" ]
