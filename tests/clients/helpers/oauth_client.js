// Requests a URL with the OAuth client of the Model Context Protocol's SDK, which is given nothing else.
// The SDK finds the issuer by RFC 9728, registers there (RFC 7591), and redeems an authorization code.
//
// The script prints the authorization URL, and reads the parameters of the redirect as one line of JSON.
// It then prints the response, the token, and the URLs that the SDK has requested.

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { UnauthorizedError, auth, withOAuth } from '@modelcontextprotocol/client';

const serverUrl = process.argv[2];
const redirectUrl = 'https://app.test/back';
const provider = {
  redirectUrl,
  clientMetadata: { redirect_uris: [redirectUrl], token_endpoint_auth_method: 'none' },
  redirectToAuthorization: (url) => console.log(url.href),
};
const stored = {};
for (const name of ['clientInformation', 'codeVerifier', 'discoveryState', 'tokens']) {
  provider[name] = () => stored[name];
  provider[`save${name[0].toUpperCase()}${name.slice(1)}`] = (value) => void (stored[name] = value);
}

const requested = [];
function fetchFn(url, options) {
  requested.push(String(url));
  return fetch(url, options);
}
const request = withOAuth(provider, serverUrl)(fetchFn);

// The first request ends when the user has to sign in.
await request(serverUrl).catch((error) => {
  if (!(error instanceof UnauthorizedError && stored.codeVerifier)) throw error;
});
const [line] = await once(createInterface(process.stdin), 'line');
const { code, iss } = JSON.parse(line);
await auth(provider, { serverUrl, authorizationCode: code, iss, fetchFn });
const response = await request(serverUrl);
console.log(JSON.stringify({ body: await response.text(), token: stored.tokens.access_token, requested }));
