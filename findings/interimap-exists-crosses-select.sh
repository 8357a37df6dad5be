#!/usr/bin/env bash
# InterIMAP 0.5.7 with --notify depends on a HIGHESTMODSEQ response that RFC 5465 does not require.
#
# Expected: EXISTS suffices to announce a new message in the selected mailbox (RFC 5465 §5.2).
# Seen:     If EXISTS crosses the client's SELECT of another mailbox, the client discards it and goes
#           on without the message. This does not show with Dovecot 2.3.19, which follows EXISTS with
#           "* OK [HIGHESTMODSEQ 2]". The second run leaves out that one response:
#               with: 1 copied
#               without: 0 copied
#
# Needs Debian 12 with Python, and the libraries that dovecot-core and interimap depend on.
set -euo pipefail
version=1:2.3.19.1+dfsg1-2.1+deb12u7
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download "dovecot-core=$version" "dovecot-imapd=$version" interimap=0.5.7-2 libinterimap=0.5.7-2
for package in *.deb; do dpkg-deb -x "$package" root; done

# Passes the commands on unchanged, and delivers to the selected mailbox before the second SELECT.
cat >relay.py <<'END'
import os, subprocess, sys, time
home = sys.argv[1]
def dovecot(**options):
    return subprocess.Popen(
        ["root/usr/lib/dovecot/imap", "-O", "-o", f"mail_location=maildir:{home}/Maildir", "-o", f"base_dir={home}/run",
         "-o", "stats_writer_socket_path=", "-o", "ssl=no", "-o", "mailbox_list_index=yes"],
        env={"USER": "tester", "HOME": home, "LD_LIBRARY_PATH": os.path.abspath("root/usr/lib/dovecot")},
        stdin=subprocess.PIPE, bufsize=0, **options)
def deliver(name):
    time.sleep(1)
    other, text = dovecot(stdout=subprocess.PIPE), b"Subject: new\r\n\r\nText\r\n"
    other.stdin.write(b"a APPEND %s {%d+}\r\n%s\r\nb LOGOUT\r\n" % (name, len(text), text))
    assert b"a OK" in other.stdout.read()
    time.sleep(3)
server, selected = dovecot(), []
for line in sys.stdin.buffer:
    words = line.split()
    is_select = words[1:2] == [b"SELECT"]
    selected += words[2:3] if is_select else []
    if is_select and len(selected) == 2 and home.endswith("remote"):
        deliver(selected[0])
    server.stdin.write(line)
END

as=()
[ "$(id -u)" != 0 ] || as=(setpriv --reuid 65534 --regid 65534 --clear-groups)
count() { find "$1" -type f \( -path '*/cur/*' -o -path '*/new/*' \) | wc -l; }
seen=$(for when in with without; do
  filter=cat
  [ "$when" = with ] || filter="sed -u '0,/OK .HIGHESTMODSEQ 2/{//d}'"
  mkdir -p "$when"/{interimap,{local,remote}/Maildir/{,.Sent/}{cur,new,tmp}}
  touch "$when/interimap/state.db"
  # Without a pipe, Dovecot would make the socket that the relay reads non-blocking.
  cat >"$when/interimap/config" <<END
database = state.db
[local]
type = tunnel
command = /usr/bin/python3 relay.py $work/$when/local | cat
[remote]
type = tunnel
command = /usr/bin/python3 relay.py $work/$when/remote | $filter
END
  chmod -R a+rwX "$when"
  "${as[@]}" env XDG_CONFIG_HOME="$work/$when" XDG_DATA_HOME="$work/$when" \
    timeout 20 perl -T -I root/usr/share/perl5 root/usr/bin/interimap --notify >&2 || [ $? = 124 ] || exit 1
  [ "$(count "$when/remote")" = 1 ] || exit 1
  echo "$when: $(count "$when/local") copied"
done)
echo "$seen"
[ "$seen" = $'with: 1 copied\nwithout: 0 copied' ]
