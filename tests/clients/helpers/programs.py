"""The programs that client tests may use, and where each comes from.

A test declares its programs with the marker `needs`, and a fixture with `fixture_needs`. `install.py`
installs what the selected tests declare. While a test runs, PATH has only its declared programs,
Python and Debian's essential packages, so an undeclared use fails even where the program is installed.
"""

import contextlib
import dataclasses
import functools
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile

import pytest

from nodes import PROGRAM

CACHE = pathlib.Path(os.environ.get("ESTAFETTE_CACHE", "~/.cache/estafette")).expanduser()
# The PATH of a declared program, which must find its own dependencies.
FULL_PATH = f"{CACHE}/tools/node/bin:{os.environ['PATH']}:/usr/sbin:/sbin"


@dataclasses.dataclass(frozen=True)
class Source:
    """The way to install a program. Lists are separated by spaces."""

    debian: str = ""
    # Packages of conda-forge, each as NAME=VERSION.
    conda: str = ""
    # A requirements file, for a Python environment of its own.
    pip: str = ""
    # Debian packages that are only unpacked.
    unpacked: str = ""
    # Whether the libraries that they depend on are installed too. Their names differ between releases.
    with_libraries: bool = False
    # The Debian release from which they are unpacked, with all dependencies, if it is not the installed one.
    release: str = ""
    # A Debian release, of which debootstrap makes a minimal system in the subfolder `root`.
    system: str = ""
    # A shell command, which runs at the root of the repository.
    script: str = ""
    # A program of this workspace, which `deploy/test` builds.
    is_built: bool = False
    # False for a library or a folder. Its helper calls `require` instead.
    is_command: bool = True


SOURCES = {name: source for names, source in {
    "adduser": Source("adduser"),
    # Debian 12 has no aerc and no meli that send by JMAP.
    "aerc": Source("debian-archive-keyring", unpacked="aerc", release="trixie"),
    # Debian's age is too old for post-quantum keys.
    "age": Source(conda="age=1.3.1"),
    "buildah": Source("buildah"),
    "clamav-milter": Source("clamav-milter"),
    "clamd": Source("clamav-daemon"),
    "containerd crun ctr": Source("containerd containernetworking-plugins crun iptables nftables"),
    # Courier and Cyrus conflict with Dovecot.
    "courier": Source(unpacked="courier-authlib courier-imap courier-pop", with_libraries=True, is_command=False),
    "curl": Source("curl"),
    "cyrus": Source(unpacked="cyrus-common cyrus-imapd cyrus-pop3d sasl2-bin", with_libraries=True, is_command=False),
    "dav-clients": Source(pip="requirements-dav.txt", is_command=False),
    "debian-system": Source("debootstrap", system="bookworm", is_command=False),
    # Installing Docker would replace another edition of it.
    "docker": Source(unpacked="docker.io", with_libraries=True, is_command=False),
    "docker-compose": Source(conda="docker-compose=5.5.1"),
    "doveadm /usr/sbin/dovecot": Source("dovecot-core"),
    "/usr/lib/dovecot/imap": Source("dovecot-imapd"),
    "/usr/lib/dovecot/lmtp": Source("dovecot-lmtpd"),
    "/usr/lib/dovecot/pop3": Source("dovecot-pop3d"),
    "estafette-bench estafette-chaos": Source(is_built=True, is_command=False),
    # Exim and OpenSMTPD conflict with Postfix.
    "exim4": Source(unpacked="exim4-daemon-heavy", with_libraries=True, is_command=False),
    "fail2ban-regex": Source("fail2ban"),
    "fetchmail": Source("fetchmail"),
    "gcc": Source("gcc libc6-dev"),
    "getmail": Source("getmail6"),
    "git": Source("git"),
    "gsasl": Source("gsasl"),
    # Installing HAProxy or nginx would enable a service.
    "haproxy": Source("liblua5.3-0 libopentracing-c-wrapper0", unpacked="haproxy", is_command=False),
    "helm": Source(conda="kubernetes-helm=4.2.0"),
    "horde-imap-client": Source("php-horde-imap-client", is_command=False),
    "imapflow": Source(script="deploy/pages", is_command=False),
    "interimap": Source("interimap"),
    "ip tc": Source("iproute2"),
    "jakarta-mail": Source("libjakarta-mail-java", is_command=False),
    "java": Source("default-jdk-headless"),
    "kill sysctl": Source("procps"),
    "knotd": Source("knot"),
    "kubernetes": Source(conda="kubernetes-server=1.34.3 kubernetes-node=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16 coredns=1.8.4",
                         is_command=False),
    "ldapmodify ldapsearch": Source("ldap-utils"),
    "ldns-keygen ldns-signzone": Source("ldnsutils"),
    "lintian": Source("lintian"),
    "Mail::DKIM": Source("libmail-dkim-perl", is_command=False),
    "mailman": Source(pip="requirements-mailman.txt", is_command=False),
    "mbsync": Source("isync libsasl2-modules"),
    "meli": Source("debian-archive-keyring m4", unpacked="meli", release="trixie"),
    "minisign": Source("minisign"),
    "mkfs.ext4": Source("e2fsprogs"),
    "mount umount": Source("mount"),
    "mpop": Source("mpop"),
    "msmtp": Source("msmtp"),
    "mutt": Source("mutt"),
    "named": Source("bind9"),
    "neomutt": Source("neomutt"),
    "nft": Source("nftables"),
    "nginx": Source(unpacked="nginx libnginx-mod-mail libnginx-mod-stream", is_command=False),
    "node npm": Source(script=". deploy/lib/node"),
    "nsd nsd-checkzone": Source("nsd"),
    "nsenter setpriv unshare": Source("util-linux"),
    "offlineimap": Source("offlineimap3"),
    "opensmtpd": Source(unpacked="opensmtpd", with_libraries=True, is_command=False),
    "openssl": Source("openssl"),
    "pdns_server pdnsutil": Source("pdns-server pdns-backend-sqlite3"),
    "pebble": Source("pebble"),
    "php": Source("php-cli php-net-sieve"),
    "postfix posttls-finger": Source("postfix"),
    "rspamd": Source("rspamd"),
    "postsrsd": Source("postsrsd"),
    "prometheus promtool": Source("prometheus"),
    "prometheus-alertmanager": Source("prometheus-alertmanager"),
    # Installing Roundcube would set up a web server, a database and timers.
    "roundcube": Source("php-intl php-mbstring php-sqlite3 php-auth-sasl php-mail-mime php-net-smtp php-masterminds-html5",
                        unpacked="roundcube-core roundcube-plugins", is_command=False),
    "samba samba-tool": Source("samba samba-ad-provision samba-dsdb-modules samba-vfs-modules winbind"),
    "script": Source("bsdutils"),
    "sieve-connect": Source("sieve-connect"),
    "sieve-test": Source("dovecot-sieve"),
    "slapadd slapd": Source("slapd"),
    "spfquery": Source("spfquery"),
    "strace": Source("strace"),
    "swaks": Source("swaks libio-socket-ssl-perl libnet-ssleay-perl"),
    "systemd-analyze": Source("systemd"),
    "thunderbird": Source("thunderbird"),
    "tmux": Source("tmux"),
    "unbound": Source("unbound"),
    "minio": Source(conda="minio-server=2025.01.20.14.49.07"),
    "weed": Source(conda="seaweedfs=4.18"),
    "zstd": Source("zstd"),
}.items() for name in names.split()}

INTERNET = ("ip", "ldns-keygen", "ldns-signzone", "mount", "nsd", "unbound")

# The programs of the running test, or None outside a test.
allowed = None


def fixture_needs(*names):
    """Declares programs for every test that uses a fixture. It goes below `@pytest.fixture`."""
    def declare(function):
        function.needs = names
        return function
    return declare


def declared(item):
    """Returns the programs that a test and its fixtures declare."""
    names = {name for mark in item.iter_markers("needs") for name in mark.args}
    for definitions in item._fixtureinfo.name2fixturedefs.values():
        names.update(*(getattr(definition.func, "needs", ()) for definition in definitions))
    if unknown := names - SOURCES.keys():
        raise pytest.UsageError(f"{item.nodeid} needs {sorted(unknown)}; add a source to tests/clients/helpers/programs.py")
    return frozenset(names)


def require(name):
    """Fails as a missing program would, unless the running test has declared `name`."""
    if allowed is not None and name not in allowed:
        raise FileNotFoundError(f'the test uses {name} without declaring it; add @needs("{name}")')


def folder(name):
    """Returns the folder of a program that is installed in the cache."""
    return CACHE / "tools" / name


@functools.cache
def essential():
    """Returns the paths of the programs that need no declaration, by name."""
    def query(*arguments):
        return subprocess.run(["dpkg-query", *arguments], capture_output=True, text=True, check=True).stdout.splitlines()

    packages = [line[4:] for line in query("-W", "-f=${Essential} ${binary:Package}\n") if line.startswith("yes ")]
    paths = [path for path in query("-L", *packages) if os.path.dirname(path) in ("/bin", "/sbin", "/usr/bin", "/usr/sbin")]
    paths += ["/usr/bin/awk", "/usr/bin/python3", sys.executable, os.path.abspath(shutil.which(PROGRAM) or PROGRAM)]
    return {os.path.basename(path): path for path in paths}


@functools.cache
def commands(names):
    """Returns a temporary directory with the essential programs and `names`. It lasts until the process ends."""
    directory = tempfile.TemporaryDirectory(prefix="estafette-path-")
    # Some programs are started as another user.
    os.chmod(directory.name, 0o755)
    for name, path in essential().items():
        pathlib.Path(directory.name, name).symlink_to(path)
    for name in names - essential().keys():
        if SOURCES[name].is_command:
            path = shutil.which(name, path=f"{folder(name)}/bin:{FULL_PATH}")
            if not path:
                pytest.fail(f"{name} is not installed; deploy/test installs it", pytrace=False)
            wrapper = pathlib.Path(directory.name, os.path.basename(name))
            wrapper.write_text(f'#!/bin/sh\nPATH={shlex.quote(FULL_PATH)} exec {shlex.quote(path)} "$@"\n')
            wrapper.chmod(0o755)
    return directory


def check(program):
    """Fails for an undeclared program that PATH cannot hide: one with a full path, or with another PATH."""
    program = os.fsdecode(program)
    if allowed is None:
        return
    if program.startswith(f"{CACHE}/tools/"):
        require(pathlib.Path(program).relative_to(CACHE / "tools").parts[0])
    elif os.path.basename(program) not in essential():
        if program in SOURCES or program.startswith(("/bin/", "/sbin/", "/usr/")):
            require(program)


def audit(event, arguments):
    """An audit hook that checks every program that Python starts."""
    if event in ("subprocess.Popen", "os.exec"):
        check(arguments[0])


@contextlib.contextmanager
def only(names):
    """Hides all programs but the essential ones and `names`."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", commands(names).name)
        patch.setitem(globals(), "allowed", names)
        yield
