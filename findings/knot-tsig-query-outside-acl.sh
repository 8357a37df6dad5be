#!/usr/bin/env bash
# Knot DNS 3.2.6 answers an ordinary query with NOTAUTH and BADKEY if it is signed with a key that the
# server knows, but that the ACL of this zone does not list.
#
# Expected: the ACL governs updates and transfers, and a query for a public record is answered, signed or not.
# Seen:     the SOA query succeeds without a signature, and with the key in a zone whose ACL allows only
#           `update` for it. In the other zone it gets the error of an unknown key. A client of RFC 2136 that
#           signs its search for a zone cannot tell such a zone from a wrong key name.
#
# Needs Debian 12 with libgnutls30 and python3.
set -euo pipefail
work=$(mktemp -d)
trap 'kill "${server:-}" 2>/dev/null; wait; rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download {knot,knot-dnsutils,libknot13,libdnssec9,libzscanner4}=3.2.6-1 \
  liburcu8 liblmdb0 libbpf1 libxdp1 libelf1 libfstrm0 libprotobuf-c1 libnghttp2-14 libedit2
for package in *.deb; do dpkg-deb -x "$package" root; done
LD_LIBRARY_PATH=$(find "$work/root" -name 'lib*.so*' -printf '%h:')
export LD_LIBRARY_PATH
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
secret=$(head -c 32 /dev/urandom | base64)
for zone in listed other; do printf '@ SOA ns hostmaster 1 1h 1h 1w 1m\n@ NS ns\nns A 192.0.2.1\n' >"$zone.test.zone"; done
cat >knot.conf <<CONF
server:
  rundir: $work
  listen: 127.0.0.1@$port
database:
  storage: $work
key:
  - id: mail
    algorithm: hmac-sha256
    secret: $secret
acl:
  - id: mail
    key: mail
    action: update
template:
  - id: default
    storage: $work
zone:
  - domain: listed.test
    acl: mail
  - domain: other.test
CONF
root/usr/sbin/knotd -c knot.conf >log 2>&1 &
server=$!

status() { root/usr/bin/kdig @127.0.0.1 -p "$port" +tcp "$@" SOA 2>/dev/null | grep -oP 'status: \K\w+' || true; }
for _ in {1..100}; do
  [ "$(status other.test)$(status listed.test)" != NOERRORNOERROR ] || break
  sleep 0.1
done
seen="$(status other.test) $(status -y "hmac-sha256:mail:$secret" listed.test) $(status -y "hmac-sha256:mail:$secret" other.test)"
echo "unsigned, signed in the listed zone, signed in the other zone: $seen"
[ "$seen" = "NOERROR NOERROR BADKEY" ]
