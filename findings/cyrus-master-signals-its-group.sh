#!/usr/bin/env bash
# At shutdown, the master of Cyrus IMAP 3.6.1 sends SIGTERM to the process group that has started it.
#
# Expected: a master in the foreground ends only its own services.
# Seen:     it also ends an unrelated process of the same user and process group ("143"), such as a
#           second Cyrus or the script that runs both. In a session of its own it does not ("alive").
#
# Needs Debian 12 with the libraries of cyrus-common. It runs as nobody if root starts it.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download cyrus-common=3.6.1-4+deb12u5
dpkg-deb -x cyrus-common_*.deb root
cat >trial <<'END'
trap : TERM
mkdir -p state/socket
printf 'configdirectory: %s/state\ncyrus_user: %s\ncyrus_group: %s\n' "$PWD" "$(id -un)" "$(id -gn)" >imapd.conf
printf 'SERVICES {\n}\n' >cyrus.conf
sleep 4 &
bystander=$!
LD_LIBRARY_PATH=$(find "$PWD/root" -name 'lib*.so*' -printf '%h:') \
  $1 root/usr/lib/cyrus/bin/master -C "$PWD/imapd.conf" -M "$PWD/cyrus.conf" -p "$PWD/pid" &
master=$!
sleep 1
kill "$master"
sleep 1 || sleep 1
wait "$bystander" && echo alive || echo $?
END
user=()
[ "$(id -u)" != 0 ] || user=(setpriv --reuid nobody --regid nogroup --clear-groups)
seen=$(for start in env setsid; do setsid -w timeout --foreground 30 "${user[@]}" bash trial "$start" 2>/dev/null || true; done | xargs)
echo "$seen"
[ "$seen" = "143 alive" ]
