// Runs oidc-provider on loopback with HTTPS, until standard input closes. It prints one line of JSON.
//
//   /NAME/...            an issuer for each NAME, with the client "web" for the server and "app" for mail apps
//   /NAME/control/...    signs tokens with that issuer's key, shows its requests, and makes it fail
//
// Any password is right. The login `SUB` or `SUB:ADDRESS` is the subject; an address after `!` is unverified.

import { execFileSync } from 'node:child_process';
import { constants, generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';

// The library writes its notices to standard output.
console.info = () => {};
const { default: Provider } = await import('oidc-provider');

// Providers disagree on the encoding of these characters in HTTP Basic.
const SECRET = 'se-cret +/&=';
const AUDIENCE = 'urn:mail';
const HOUR = 3600;
const [key, ca] = ['key.pem', 'certificate.pem'].map((name) => join(process.argv[2], name));
const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=provider
  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE`.split(/\s+/);
execFileSync('openssl', [...request, '-keyout', key, '-out', ca], { stdio: 'ignore' });

const generate = {
  RS256: () => generateKeyPairSync('rsa', { modulusLength: 2048 }),
  ES256: () => generateKeyPairSync('ec', { namedCurve: 'P-256' }),
  EdDSA: () => generateKeyPairSync('ed25519'),
};
const jwk = (one, kid) => ({ ...one.export({ format: 'jwk' }), kid });
const shared = Object.fromEntries(Object.entries(generate).map(([alg, make]) => [alg, make()]));
const text = async (stream) => Buffer.concat(await stream.toArray()).toString();

function claimsOf(sub) {
  const [, mark, email] = sub.match(/([:!])(.*)/) ?? [];
  return email ? { sub, email, email_verified: mark === ':' } : { sub };
}

function create(name) {
  const client = { redirect_uris: ['https://app.test/back'] };
  const provider = new Provider(`${url}/${name}`, {
    clients: [
      { ...client, client_id: 'web', client_secret: SECRET },
      {
        ...client,
        client_id: 'app',
        token_endpoint_auth_method: 'none',
        grant_types: ['authorization_code', 'refresh_token'],
      },
    ],
    jwks: { keys: Object.entries(shared).map(([alg, pair]) => jwk(pair.privateKey, alg)) },
    claims: { openid: ['sub'], email: ['email', 'email_verified'] },
    scopes: ['openid', 'offline_access', 'mail'],
    cookies: { keys: ['test'] },
    pkce: { required: () => true },
    ttl: Object.fromEntries(
      ['AccessToken', 'Grant', 'IdToken', 'Interaction', 'RefreshToken', 'Session'].map((kind) => [kind, HOUR]),
    ),
    findAccount: (_, sub) => ({ accountId: sub, claims: () => claimsOf(sub) }),
    interactions: { url: (_, { uid }) => `/${name}/interaction/${uid}` },
    issueRefreshToken: (_, { clientId }) => clientId === 'app',
    features: {
      devInteractions: { enabled: false },
      introspection: { enabled: true, allowedPolicy: () => true },
      registration: { enabled: true },
      resourceIndicators: {
        enabled: true,
        getResourceServerInfo: (_, resource) => ({
          scope: 'mail',
          audience: resource.endsWith(':other') ? 'urn:other' : AUDIENCE,
          accessTokenFormat: resource.startsWith('urn:opaque') ? 'opaque' : 'jwt',
        }),
      },
    },
  });
  // The ports of the servers under test are not known yet. The token request must still repeat the URI.
  provider.Client.prototype.redirectUriAllowed = () => true;
  return { provider, handle: provider.callback(), requests: [], added: {}, fault: '' };
}

/** Asks for the login, and grants whatever the client has requested. */
async function interact({ provider }, incoming, response) {
  const { params } = await provider.interactionDetails(incoming, response);
  if (incoming.method === 'GET') {
    response.setHeader('content-type', 'text/html');
    const field = '<label>Login <input name=login></label>';
    return response.end(`<!doctype html><form method=post>${field}<button>Enter</button></form>`);
  }
  const accountId = new URLSearchParams(await text(incoming)).get('login');
  if (!accountId) return provider.interactionFinished(incoming, response, { error: 'access_denied' });
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  if (params.resource) grant.addResourceScope(params.resource, 'mail');
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  return provider.interactionFinished(incoming, response, result);
}

/** Signs any header and claims with the key that `key` names, which is published if `publish` is set. */
function forge(issuer, { header, claims, key: name = header.alg, publish }) {
  if (publish) issuer.added[name] = generate[header.alg]();
  const pair = issuer.added[name] ?? shared[name] ?? generate[header.alg]();
  const signed = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const padding = header.alg === 'PS256' && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: 32 };
  const options = { key: pair.privateKey, dsaEncoding: 'ieee-p1363', ...padding };
  const signature = sign(header.alg === 'EdDSA' ? null : 'sha256', Buffer.from(signed), options);
  return `${signed}.${signature.toString('base64url')}`;
}

const issuers = new Map();

async function serve(incoming, response) {
  const [, name, rest] = incoming.url.match(/^\/([\w-]+)(\/.*)$/) ?? [];
  if (!name) return response.writeHead(404).end();
  if (!issuers.has(name)) issuers.set(name, create(name));
  const [issuer, path] = [issuers.get(name), rest.split('?')[0]];
  if (path.startsWith('/control/')) {
    const input = JSON.parse(await text(incoming));
    issuer.fault = input.fault ?? issuer.fault;
    return response.end(JSON.stringify(path === '/control/sign' ? forge(issuer, input) : issuer.requests));
  }
  issuer.requests.push(path);
  if (issuer.fault === 'silent') return;
  if (issuer.fault === 'down') return response.writeHead(503).end();
  if (path.startsWith('/interaction/')) return interact(issuer, incoming, response);
  if (path === '/jwks' && Object.keys(issuer.added).length > 0) {
    const keys = Object.entries({ ...shared, ...issuer.added }).map(([kid, pair]) => jwk(pair.publicKey, kid));
    return response.end(JSON.stringify({ keys: [{ kty: 'EC', alg: 'ES512', crv: 'P-521' }, ...keys] }));
  }
  [incoming.originalUrl, incoming.url] = [incoming.url, rest];
  return issuer.handle(incoming, response);
}

const server = createServer({ key: readFileSync(key), cert: readFileSync(ca) }, (incoming, response) =>
  serve(incoming, response).catch((error) => response.writeHead(500).end(String(error))),
);
await once(server.listen(0, '127.0.0.1'), 'listening');
const url = `https://127.0.0.1:${server.address().port}`;
console.log(JSON.stringify({ url, ca, secret: SECRET }));
process.stdin.on('end', () => process.exit()).resume();
