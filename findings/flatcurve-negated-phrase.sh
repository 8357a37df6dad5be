#!/usr/bin/env bash
# With its flatcurve index, Dovecot 2.4.1 finds a message neither by a search nor by its negation.
#
# Expected: a body with "green door" matches exactly one of BODY "green zebra" and
#           NOT BODY "green zebra" (RFC 9051 §6.4.4).
# Seen:     it matches neither. The negated phrase excludes a message that has only one of its words.
#           Without the index, the negation is a hit.
#
# Needs root and debootstrap.
set -euo pipefail
version=1:2.4.1+dfsg1-6+deb13u7
PATH=$PATH:/usr/sbin
root=$(mktemp -d)
trap 'rm -rf --one-file-system "$root"' EXIT
chmod 755 "$root"
debootstrap --variant=minbase --include=dovecot-flatcurve trixie "$root" >/dev/null
installed=$(chroot "$root" dpkg-query -W -f '${Version}' dovecot-flatcurve)
[ "$installed" = "$version" ] || { echo "Debian 13 now has version $installed" >&2; exit 1; }

mkdir -p "$root"/srv/Maildir/{cur,new,tmp}
printf 'Subject: x\n\nThe green door\n' >"$root/srv/Maildir/cur/1.here:2,S"
cat >"$root/srv/plain" <<'END'
dovecot_config_version = 2.4.0
dovecot_storage_version = 2.4.0
ssl = no
stats_writer_socket_path =
mail_driver = maildir
mail_path = /srv/Maildir
mail_uid = nobody
mail_gid = nogroup
END
cat "$root/srv/plain" - >"$root/srv/flatcurve" <<'END'
mail_plugins = fts fts_flatcurve
fts flatcurve {
}
language_tokenizers = generic email-address
language en {
  default = yes
}
END
chown -R nobody "$root/srv"

doveadm() { USER=nobody HOME=/srv chroot "$root" doveadm -c "/srv/$config" "$1" --no-userdb-lookup "${@:2}"; }
hits() { doveadm search mailbox INBOX "$@" | wc -l; }
seen=$(for config in plain flatcurve; do
  doveadm index INBOX
  echo "$config: word $(hits body green), phrase $(hits body 'green zebra'), negation $(hits not body 'green zebra')"
done)
echo "$seen"
[ "$seen" = "plain: word 1, phrase 0, negation 1
flatcurve: word 1, phrase 0, negation 0" ]
