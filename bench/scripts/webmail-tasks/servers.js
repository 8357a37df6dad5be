// Starts Estafette, and Roundcube behind nginx and PHP-FPM in front of Dovecot. All listen on
// loopback, keep their files in one folder, and are ended by `stopAll`.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const START_MAX_MS = 120_000;
const LISTENERS = 'smtp submission submissions lmtp imap imaps pop3 pop3s managesieve http https';
const PASSWORD = 'secret';

const children = [];

export const run = (program, ...args) =>
  execFileSync(program, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] }).trim();

/** Starts a server, and waits until it has created the file `sign`. */
async function start(sign, program, ...args) {
  const log = fs.openSync(`${sign}.log`, 'a');
  const child = spawn(program, args, { stdio: ['ignore', log, log] });
  await once(child, 'spawn');
  children.push(child);
  for (const end = Date.now() + START_MAX_MS; !fs.existsSync(sign); await sleep(100)) {
    if (child.exitCode === null && Date.now() < end) continue;
    throw new Error(`${program} did not start:\n${fs.readFileSync(`${sign}.log`)}`);
  }
}

export async function stopAll() {
  for (const child of children.splice(0).reverse()) if (child.kill()) await once(child, 'exit');
}

async function freePort() {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const { port } = listener.address();
  await once(listener.close(), 'close');
  return port;
}

function write(folder, name, text) {
  fs.writeFileSync(join(folder, name), text);
  return join(folder, name);
}

/** Starts one node with the default settings, and imports the Maildir. */
export async function startEstafette(folder, program, maildir) {
  const listen = LISTENERS.split(' ').map((name) => `${name} = ["127.0.0.1:0"]\n`);
  const cluster = `[cluster]\nlisten = "127.0.0.1:${await freePort()}"\n`;
  const config = write(folder, 'estafette.toml', `[listen]\n${listen.join('')}${cluster}`);
  const [data, ready] = [['--data', join(folder, 'estafette')], join(folder, 'ready.json')];
  const demo = ['--demo', '--demo-accounts', '1'];
  await start(ready, program, 'serve', ...data, '--config', config, '--ready-file', ready, ...demo);
  const { listeners, demo: made } = JSON.parse(fs.readFileSync(ready, 'utf8'));
  const [{ address, username, password }] = made.accounts;
  run(program, 'import', 'maildir', maildir, '--account', address, ...data);
  const url = `https://localhost:${listeners.https.split(':').at(-1)}`;
  return { url, username, password, version: run(program, '--version') };
}

async function startDovecot(folder, maildir) {
  const port = await freePort();
  run('chown', '-R', 'mail:mail', maildir);
  const settings = `base_dir = ${folder}/dovecot
    state_dir = ${folder}/dovecot-state
    log_path = /dev/stderr
    protocols = imap
    listen = 127.0.0.1
    ssl = no
    first_valid_uid = 1
    default_vsz_limit = 8G
    namespace inbox {\n inbox = yes\n mailbox Sent {\n auto = subscribe\n }\n}
    mail_location = maildir:${maildir}
    passdb {\n driver = static\n args = password=${PASSWORD}\n}
    userdb {\n driver = static\n args = uid=mail gid=mail home=${maildir}\n}
    service imap-login {\n inet_listener imap {\n port = ${port}\n }\n}\n`;
  fs.mkdirSync(join(folder, 'dovecot'));
  const config = write(folder, 'dovecot.conf', settings);
  await start(join(folder, 'dovecot/master.pid'), 'dovecot', '-F', '-c', config);
  return port;
}

/** Roundcube has its default settings, apart from the time that it waits for Dovecot. */
async function startPhp(folder, imapPort) {
  const own = join(folder, 'roundcube');
  fs.mkdirSync(own);
  for (const name of ['defaults.inc.php', 'mimetypes.php']) {
    fs.copyFileSync(join('/etc/roundcube', name), join(own, name));
  }
  const settings = `<?php $config = ['db_dsnw' => 'sqlite:///${own}/roundcube.db',
    'log_dir' => '${own}', 'temp_dir' => '${own}', 'plugins' => [],
    'imap_host' => '127.0.0.1:${imapPort}', 'imap_timeout' => 900];`;
  write(own, 'config.inc.php', settings);
  run('chown', '-R', 'www-data', own);
  const socket = join(folder, 'php.sock');
  const pool = `[global]\nerror_log = ${socket}.log\n[www]\nuser = www-data\nlisten = ${socket}
listen.owner = www-data\npm = static\npm.max_children = 4\nenv[ROUNDCUBE_CONFIG_DIR] = ${own}\n`;
  const program = fs.readdirSync('/usr/sbin').find((name) => name.startsWith('php-fpm'));
  await start(socket, `/usr/sbin/${program}`, '-F', '-y', write(folder, 'php.conf', pool));
  return socket;
}

/** Serves the Maildir in place. nginx has HTTP/2, compression and caching, as Estafette has. */
export async function startRoundcube(folder, maildir) {
  const socket = await startPhp(folder, await startDovecot(folder, maildir));
  const [port, pem, pid] = [await freePort(), join(folder, 'nginx.pem'), join(folder, 'nginx.pid')];
  const making = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost';
  run('openssl', ...making.split(' '), '-keyout', `${pem}.key`, '-out', pem);
  const settings = `user www-data; daemon off; pid ${pid}; events {}
    http {
      include /etc/nginx/mime.types; access_log off;
      gzip on; gzip_comp_level 6; gzip_types text/css application/javascript text/javascript;
      server {
        listen 127.0.0.1:${port} ssl http2; ssl_certificate ${pem}; ssl_certificate_key ${pem}.key;
        root /var/lib/roundcube/public_html; index index.php;
        location ~ \\.(js|css|woff2|svg|png|ico)$ { expires 30d; }
        location ~ \\.php$ {
          include /etc/nginx/fastcgi.conf; fastcgi_pass unix:${socket}; fastcgi_read_timeout 900;
        }
      }
    }`;
  await start(pid, 'nginx', '-e', 'stderr', '-c', write(folder, 'nginx.conf', settings));
  const of = (name) => /\d+(\.\d+){2}/.exec(run('dpkg-query', '-Wf', '${Version}', name))[0];
  const version = `Roundcube ${of('roundcube-core')} on Dovecot ${of('dovecot-core')}`;
  return { url: `https://localhost:${port}`, username: 'reader', password: PASSWORD, version };
}
