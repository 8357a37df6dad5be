#!/usr/bin/env bash
# Roundcube 1.6.5 asks for no children when it is told to read IMAP metadata at any depth.
#
# Expected: getMetadata('INBOX', '/private', ['DEPTH' => 'infinity']) sends "(DEPTH infinity)", one
#           of the three values of RFC 5464 §4.2.2.
# Seen:     it converts the value to a number and sends "(DEPTH 0)", so the result lacks all entries
#           below /private. DEPTH 1 is sent as given.
#
# Needs Debian 12 with php-cli.
set -euo pipefail
version=1.6.5+dfsg-1+deb12u9
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
chmod 777 .
apt-get -qq download "roundcube-core=$version"
dpkg-deb -x ./*.deb root
seen=$(php <<'PHP'
<?php
require 'root/usr/share/roundcube/program/lib/Roundcube/rcube_imap_generic.php';
class Recorder extends rcube_imap_generic {
    public function execute($command, $arguments = [], $options = 0, $filter = null) {
        echo $command, ' ', implode(' ', $arguments), "\n";
        return [self::ERROR_NO, ''];
    }
}
foreach ([1, 'infinity'] as $depth) {
    (new Recorder())->getMetadata('INBOX', '/private', ['DEPTH' => $depth]);
}
PHP
)
echo "$seen"
[ "$seen" = "GETMETADATA INBOX (DEPTH 1) (/private)
GETMETADATA INBOX (DEPTH 0) (/private)" ]
