// The spam filter's screens, the quarantine, the message log, statistics and the release page.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll, expect, test } from 'vitest';
import { axe, overflow, screenshot, useSite, waitFor, type Page } from './harness';

const SPAM =
  'Claim your prize now. You have won the lottery. Viagra without prescription. This message is not spam. Be your own boss. Lose weight. Bulk email. Risk free offer, act now.';
const MARKUP = '<img src=x> You <b>won</b>';
const PHONE = { language: 'fr', dark: true, phone: true } as const;

/** A name server that knows one record: SPF lets this machine send for verified.test. */
const dns = createSocket('udp4', (query, peer) => {
  const end = query.indexOf(0, 12) + 5;
  const isKnown =
    query
      .subarray(12, end - 2)
      .toString('latin1')
      .toLowerCase() === '\x08verified\x04test\0\0\x10';
  const spf = 'v=spf1 ip4:127.0.0.0/8 -all';
  const header = [query[0], query[1], 0x81, 0x80, 0, 1, 0, Number(isKnown), 0, 0, 0, 0];
  const record = [
    0xc0,
    12,
    0,
    16,
    0,
    1,
    0,
    0,
    0,
    60,
    0,
    spf.length + 1,
    spf.length,
    ...Buffer.from(spf),
  ];
  dns.send(
    Buffer.from([...header, ...query.subarray(12, end), ...(isKnown ? record : [])]),
    peer.port,
    peer.address,
  );
});
await once(dns.bind(0, '127.0.0.1'), 'listening');
afterAll(() => void dns.close());

const filter = {
  allow_clients: [],
  greylist: false,
  dns: [`127.0.0.1:${dns.address().port}`],
  release_url: 'https://pages.test',
};
const site = useSite({ settings: { filter } });

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

/** Changes a policy, and waits until every node has it. */
async function policy(path: string, body: object) {
  await site.api('PATCH', `${path}/filter`, body);
  for (const node of site.nodes) await node.api('GET', '/filter');
}

async function check(page: Page, name: string) {
  await axe(page);
  expect(await overflow(page)).toBe(0);
  await screenshot(page, `filter-${name}`);
}

test('an owner previews and releases spam, whose markup is shown as text', async () => {
  const [owner] = site.accounts;
  const home = `/accounts/${owner.username}`;
  await policy(home, { mode: 'quarantine', threshold: 6 });
  await site.send({
    to: owner.address,
    from: 'Prize Office <win@lottery.test>',
    subject: MARKUP,
    text: undefined,
    html: `<p>${SPAM}</p><img src="https://lottery.test/pixel.png">`,
  });
  await site.send({
    to: owner.address,
    from: 'pills@pharmacy.test',
    subject: 'Cheap pills',
    text: SPAM,
  });
  const page = await site.signIn(owner, `${home}/quarantine`);
  await check(page, 'quarantine');
  await button(page, MARKUP).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('You have won the lottery').waitFor();
  expect(await dialog.locator('img, b, a').count()).toBe(0);
  await check(page, 'preview');
  await button(page, 'Release and allow').click();
  await page.getByText('win@lottery.test is allowed').waitFor();
  await site.received(owner, MARKUP);

  const phone = await site.signIn('administrator', `/domains/${site.domain}/quarantine`, PHONE);
  await check(phone, 'quarantine-phone');
  await button(phone, 'Cheap pills').click();
  await check(phone, 'preview-phone');
  await button(phone, 'Supprimer').click();
  await phone.getByRole('alertdialog').getByRole('button', { name: 'Supprimer' }).click();
  await phone.getByText('La quarantaine est vide').waitFor();
});

test('an administrator sets a tag and a warning, which show in the delivered message', async () => {
  const owner = site.accounts[1];
  const page = await site.signIn('administrator', `/domains/${site.domain}/filter`);
  await page.getByLabel('Action for spam').selectOption('tag');
  await page.getByLabel('Threshold').fill('6');
  await page.getByLabel('Subject tag').selectOption('own');
  await page.getByLabel('Text of the tag').fill('x'.repeat(101));
  await page.getByLabel('Warning above the message').selectOption('own');
  await page.getByLabel('Text of the warning').fill('Think before you click.');
  await button(page, 'Save').click();
  await page.locator('.field', { hasText: 'Text of the tag' }).getByText('too long').waitFor();
  expect(await page.getByLabel('Text of the warning').inputValue()).toBe('Think before you click.');
  await page.getByLabel('Text of the tag').fill('[Indésirable]');
  await button(page, 'Save').click();
  await page.getByText('Saved.').waitFor();
  await check(page, 'settings');
  await page.getByRole('tab', { name: 'Checks' }).click();
  await page.getByLabel('Cyrillic script').selectOption('on');
  await waitFor(
    'the check',
    async () =>
      (await site.api<{ stages: { cyrillic?: boolean } }>('GET', `/domains/${site.domain}/filter`))
        .stages.cyrillic,
  );
  await check(page, 'checks');
  await policy('', {});
  await site.send({ to: owner.address, subject: 'An offer', text: SPAM });
  const { source } = await site.received(owner, '[Indésirable] An offer');
  expect(source).toMatch(/Think before you click\.[^]*Claim your prize/);

  const own = await site.signIn(owner, `/accounts/${owner.username}/spam`, PHONE);
  await own.getByText('Marquer et distribuer (selon le domaine)').waitFor({ state: 'attached' });
  await check(own, 'account-phone');
});

test('an owner finds a rejected message, and the statistics count it', async () => {
  const owner = site.accounts[2];
  const page = await site.signIn('administrator', `/domains/${site.domain}/filter?tab=senders`);
  await button(page, 'Block').click();
  await page.getByRole('dialog').getByLabel('Senders').fill('blocked.test');
  await page.getByRole('dialog').getByRole('button', { name: 'Block' }).click();
  await page.getByRole('cell', { name: 'Blocked', exact: true }).waitFor();
  await check(page, 'senders');
  await policy('', {});
  await expect(site.send({ to: owner.address, from: 'aunt@blocked.test' })).rejects.toThrow('550');
  await site.send({ to: owner.address, subject: MARKUP });

  const own = await site.signIn(owner, `/accounts/${owner.username}/log`);
  await button(own, MARKUP).waitFor();
  await check(own, 'log');
  await own.getByLabel('Address, subject or ID').fill('aunt@');
  await button(own, MARKUP).waitFor({ state: 'detached' });
  await own.getByRole('button', { name: 'stopped before' }).click();
  await own.getByText('The sender is on a block list.').waitFor();
  await check(own, 'rejected');
  await own.getByRole('link', { name: 'See the blocked senders' }).click();
  await own.getByRole('row', { name: /blocked\.test.*The domain/ }).waitFor();

  await page.goto(`/domains/${site.domain}/statistics`);
  const cells = page.getByRole('row', { name: owner.address }).getByRole('cell');
  await expect
    .poll(async () => (await cells.allInnerTexts()).slice(-5, -1).join(' '))
    .toBe('1 0 0 1');
  await check(page, 'statistics');
});

test('the operator blocks a file, has a message explained, and reads the log', async () => {
  const page = await site.signIn('operator', '/operator/filter?tab=files');
  await button(page, 'Block').click();
  const file = {
    name: 'invoice.bin',
    mimeType: 'application/octet-stream',
    buffer: Buffer.from('an unwanted file'),
  };
  await page.getByLabel('Or choose the file').setInputFiles(file);
  await page.getByRole('dialog').getByRole('button', { name: 'Block' }).click();
  await page.getByText('sha256:').first().waitFor();
  await policy('', {});
  await site.send({
    to: site.accounts[0].address,
    subject: 'Your invoice',
    attachments: [{ filename: file.name, content: file.buffer }],
  });
  await page.getByRole('tab', { name: 'Explain a message' }).click();
  await page
    .getByLabel('Message file')
    .setInputFiles({ ...file, buffer: Buffer.from(`Subject: Hello\r\n\r\n${SPAM}`) });
  await button(page, 'Explain').click();
  await page.getByText('Words and patterns').waitFor();
  await check(page, 'explain');

  const phone = await site.signIn('operator', '/operator/log?status=quarantined', PHONE);
  await check(phone, 'log-phone');
  await button(phone, 'Your invoice').click();
  await phone.getByText('Le filtre a trouvé un virus').waitFor();
  await phone.getByText('est bloquée pour la pièce jointe invoice.bin').waitFor();
  await check(phone, 'trace-phone');
  await phone.goto('/operator/statistics');
  await check(phone, 'statistics-phone');
});

test('the release page speaks both languages, and reports wrong letters', async () => {
  const [owner] = site.accounts;
  await policy(`/accounts/${owner.username}`, { mode: 'quarantine', threshold: 3 });
  await site.send({ to: owner.address, from: 'ann@verified.test', subject: MARKUP, text: SPAM });
  // The challenge waits in the queue, under the ID that its link has.
  const { id } = await waitFor(
    'the challenge',
    async () => (await site.api<{ items: { id: string }[] }>('GET', '/queue')).items[0],
  );
  const path = `/release/${id.slice(-32)}`;
  const page = await site.open(path);
  await page.getByText(MARKUP).waitFor();
  await page.getByText('Listen to the letters').click();
  await check(page, 'release');
  const phone = await site.open(path, PHONE);
  await phone.getByLabel('Les cinq lettres').fill('zzzzz');
  await button(phone, 'Libérer mon message').click();
  await phone.getByText('Les lettres ne correspondent pas').waitFor();
  await check(phone, 'release-phone');
  await page.goto('/release/unknown');
  await page.getByRole('heading', { name: 'Nothing to release' }).waitFor();
  await axe(page);
});

test('an owner sees what a release has decided for its sender, and undoes it', async () => {
  const owner = await site.createAccount(`mover@${site.domain}`);
  const home = `/accounts/${owner.username}`;
  const sender = 'billing@verified.test';
  await policy(home, { mode: 'quarantine', threshold: 6 });
  await site.send({ to: owner.address, from: sender, subject: 'Your invoice', text: SPAM });
  const page = await site.signIn(owner, `${home}/quarantine`);
  await button(page, 'Your invoice').click();
  await page.getByRole('dialog').getByRole('button', { name: 'Release', exact: true }).click();
  await waitFor('the decision', async () => {
    const { items } = await site.api<{ items: object[] }>('GET', `${home}/filter/senders`);
    return items.length === 1;
  });

  const phone = await site.signIn(owner, `${home}/spam?tab=decisions`, PHONE);
  await phone.getByText(sender).waitFor();
  await check(phone, 'decisions-phone');
  await page.goto(`${home}/spam?tab=decisions`);
  await page.getByRole('row', { name: /billing@verified\.test.*Inbox/ }).waitFor();
  await check(page, 'decisions');
  await button(page, `Undo for ${sender}`).click();
  await page.getByText('No sender has been moved').waitFor();
});
