// The health checks on the dashboard and in a domain, and pages that show what is in effect.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll, expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

/** A resolver that knows no name. */
const dns = createSocket('udp4', (query, { port, address }) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const header = [query[0], query[1], 0x81, 0x83, 0, 1, 0, 0, 0, 0, 0, 0];
  dns.send(Buffer.from([...header, ...question]), port, address);
});
await once(dns.bind(0, '127.0.0.1'), 'listening');
afterAll(() => void dns.close());

const site = useSite({
  settings: {
    public: { hostname: 'mx.provider.test' },
    dns: { resolvers: [`127.0.0.1:${dns.address().port}`] },
  },
});
const NO_SCANNER = 'No virus scanner is set up on this server, so mail is not scanned.';

test('a new server shows a checklist, and each finding leads to its remedy', async () => {
  await site.api('POST', `/domains/${site.domain}/dns/check`);
  await expect
    .poll(async () => JSON.stringify(await site.api('GET', '/status/checks')))
    .toContain('lacks a correct MX');
  const page = await site.signIn('operator', '/operator');
  await page.getByRole('heading', { name: 'Set-up checklist' }).waitFor();
  expect(await page.getByText('All is well').count()).toBe(0);
  // An open step names a task, and not the state that has yet to be reached.
  await page.getByText('Set up backups').waitFor();
  expect(await page.getByText('Backups are set up').count()).toBe(0);
  await axe(page);
  await screenshot(page, 'health-dashboard');
  for (const [finding, remedy] of [
    ['has only a self-signed certificate', '/operator/configuration/acme'],
    ['No backups are taken', '/operator/configuration/backup'],
    ['No virus scanner is set up', '/operator/configuration/antivirus'],
    ['lacks a correct MX', `/domains/${site.domain}/dns`],
  ]) {
    const step = page.getByRole('listitem').filter({ hasText: finding });
    expect(await step.getByRole('link').getAttribute('href')).toBe(remedy);
  }
  await page.goto('/operator/jobs');
  await page.getByRole('table', { name: 'Background jobs' }).waitFor();
  await axe(page);
  await screenshot(page, 'health-jobs');
});

test('the dashboard does not call an unchecked server well', async () => {
  const { items } = await site.api<{ items: object[] }>('GET', '/status/checks');
  const page = await site.signIn('operator', '/operator');
  for (const [first, headline] of [
    ['unknown', 'some checks could not be made yet'],
    ['passed', 'All is well'],
  ]) {
    const json = { items: items.map((one, n) => ({ ...one, status: n ? 'passed' : first })) };
    await page.route('**/status/checks', (route) => route.fulfill({ json }));
    await page.reload();
    await page.getByText(headline).waitFor();
    expect(await page.getByText('Set-up checklist').count()).toBe(0);
  }
});

test('a new domain shows its checklist, in French on a phone', async () => {
  const view = { language: 'fr', phone: true } as const;
  const page = await site.signIn('administrator', `/domains/${site.domain}`, view);
  const step = page.getByRole('listitem').filter({ hasText: 'L’enregistrement MX est absent' });
  await step.waitFor();
  await axe(page);
  await screenshot(page, 'health-domain-phone');
  await step.getByRole('link', { name: 'Configurer' }).click();
  await page.getByRole('table', { name: 'Enregistrements obligatoires' }).waitFor();
});

test('the DNS page is a table, with the numbers apart and the optional records folded', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/dns`);
  const mx = page.getByRole('row').filter({ hasText: 'Directs the domain’s mail' });
  await mx.getByText('Not published').waitFor();
  expect(await mx.locator('[data-label=Priority]').innerText()).toBe('10');
  expect(await mx.locator('[data-label=Value] code').innerText()).toBe('mx.provider.test.');
  const imap = page.locator('tr', { hasText: '_imaps._tcp' });
  expect(await imap.isVisible()).toBe(false);
  await screenshot(page, 'health-dns');
  await page.locator('.dns-folded > summary').first().click();
  const cells = ['Record', 'Priority', 'Weight', 'Port'].map((label) =>
    imap.locator(`[data-label=${label}]`).innerText(),
  );
  expect(await Promise.all(cells)).toEqual(['IMAP', '0', '1', expect.stringMatching(/^\d+$/)]);
  const hidden = await page
    .locator('.table-frame')
    .evaluateAll((all) => all.map((frame) => frame.scrollWidth - frame.clientWidth));
  expect(Math.max(...hidden)).toBe(0);
  await page.evaluate(() => scrollTo(0, 0));
  await axe(page);
  await screenshot(page, 'health-dns-optional');
});

test('without a scanner, neither Home nor the filter claims a virus scan', async () => {
  const login = await site.createAccount(`unscanned@${site.domain}`);
  const home = `/accounts/${login.username}`;
  const page = await site.signIn(login, home);
  await page.getByText(NO_SCANNER).waitFor();
  expect(await page.getByRole('switch', { name: 'Virus scan' }).isChecked()).toBe(false);
  await page.goto(`${home}/spam`);
  await page.getByText(NO_SCANNER).waitFor();
  expect(await page.getByRole('switch', { name: 'Scan for viruses' }).isChecked()).toBe(false);
});

test('Home lists the addresses that arrive, and what happens to mail now', async () => {
  const login = await site.createAccount(`claire@${site.domain}`);
  const home = `/accounts/${login.username}`;
  const destinations = [login.username, site.accounts[0].address];
  await site.api('POST', '/aliases', { address: `desk@${site.domain}`, destinations });
  await site.api('PUT', `/domains/${site.domain}/catch-all`, { to: login.username });
  const page = await site.signIn(login, home);
  const address = (local: string) =>
    page.locator('.own-arriving > li', { hasText: `${local}@${site.domain}` });
  await address('claire').getByText('Can send').waitFor();
  await address('desk').getByText('Receives only').waitFor();
  await address('*').getByText('Any unknown address').waitFor();
  await page.getByText('Not forwarded').waitFor();
  await page.getByText('No automatic reply').waitFor();
  expect(await page.getByRole('switch', { name: /Forwarding|replies/ }).count()).toBe(0);

  const until_ms = Date.parse('2099-01-05T12:00Z');
  await site.api('PUT', `${home}/auto-replies/vacation`, { text: 'Away', until_ms });
  await site.api('PUT', `${home}/forward`, { to: [site.accounts[0].address] });
  await site.api('PUT', `${home}/rules/script`, {
    revision: 0,
    script: 'redirect "away@example.net";',
  });
  await page.reload();
  await page.getByText('may pass mail on to away@example.net').waitFor();
  await page.getByText(/^Away until (Jan 5,|5 Jan) 2099$/).waitFor();
  const forwarding = page.getByRole('group', { name: 'Forwarding and copies' });
  await forwarding.getByText(`Forwarded to ${site.accounts[0].address}; no copy`).waitFor();
  await axe(page);
  await screenshot(page, 'health-home');
  await forwarding.getByRole('button', { name: 'Switch off' }).click();
  await forwarding.getByText('Not forwarded').waitFor();

  await site.api('PATCH', `${home}/permissions`, { submission: false });
  await page.reload();
  await address('claire').getByText('Receives only').waitFor();
  await page.getByText('Sending mail', { exact: true }).waitFor();
});

test('Home alone has the services, and says what an operator has imposed', async () => {
  const login = await site.createAccount(`limited@${site.domain}`);
  const home = `/accounts/${login.username}`;
  const line = (page: Page) => page.getByRole('group', { name: 'Automatic replies' });
  const operator = await site.signIn('operator', home);
  await line(operator).getByRole('button', { name: 'Switch off' }).click();
  await line(operator).getByRole('button', { name: 'Switch on' }).waitFor();

  const page = await site.signIn('administrator', home);
  await line(page).getByText('Only an operator can change this.').waitFor();
  expect(await line(page).getByRole('button').count()).toBe(0);
  await page.getByRole('link', { name: 'Administration' }).click();
  await page.getByRole('button', { name: 'Delete the account' }).waitFor();
  expect(await page.getByRole('switch', { name: 'Mailbox', exact: true }).count()).toBe(0);
});

test('the page of the cluster shows the problems of the cold tier, if it is in use', async () => {
  const page = await site.signIn('operator', '/operator');
  const status = await site.api<object>('GET', '/cold-tier');
  const tier = page.getByRole('heading', { name: 'Cold tier' });
  await Promise.all([page.waitForResponse('**/cold-tier'), page.goto('/operator/cluster')]);
  await page.getByRole('heading', { name: 'Nodes' }).waitFor();
  expect(await tier.count()).toBe(0);
  const json = { ...status, state: 'active', problems: ['node 1 cannot reach the bucket'] };
  await page.route('**/cold-tier', (route) => route.fulfill({ json }));
  await page.reload();
  await tier.waitFor();
  await page.getByText('node 1 cannot reach the bucket').waitFor();
  await axe(page);
});

test('the page of the cluster names a slow disk, a broken link and a wrong clock', async () => {
  const node = (id: number, standing: string) => ({
    id,
    standing,
    address: `mx${id}.provider.test:7400`,
    zone: `rack-${id}`,
    state: 'active',
    safe_to_stop: false,
  });
  const json = {
    ...(await site.api<object>('GET', '/cluster')),
    nodes: [node(1, 'well'), node(2, 'unfit'), node(3, 'impaired')],
    faults: [
      { node: 2, kind: 'slow-disk', callers: [], data_directory: '/srv/mail', latency_ms: 2150 },
      { node: 2, kind: 'wrong-clock', callers: [], offset_ms: -7_200_000 },
      { node: 3, kind: 'broken-link', callers: [1, 2], address: 'mx3.provider.test:7400' },
    ],
  };
  const expected = {
    en: ['A write to /srv/mail takes 2.2 s.', '2 hours behind', 'Nodes 1 and 2 cannot call node 3'],
    fr: ['dans /srv/mail prend 2,2', 'retarde de 2', 'Les nœuds 1 et 2 ne peuvent pas joindre'],
  };
  for (const language of ['en', 'fr'] as const) {
    const page = await site.signIn('operator', '/operator', { language });
    await page.route('**/api/v1/cluster', (route) => route.fulfill({ json }));
    await page.goto('/operator/cluster');
    for (const text of expected[language]) await page.getByText(text).waitFor();
    await axe(page);
    await screenshot(page, `cluster-faults-${language}`);
  }
});
