// Two members work in a team mailbox, each on another node.

import { expect, test } from 'vitest';
import { choose, field, inspect, press } from './dav';
import { calendar, event, people } from './events';
import { fakeClock, screenshot, signIn, useSite, type Page } from './harness';
import { append, changeSettings, listed, message, newUser } from './webmail';
import { openMail, openMessage, row } from './webmail';

const site = useSite({ nodes: 3 });

let teams = 0;
const teamFolder = (page: Page, name: string) =>
  page.locator('.wm-shared').getByRole('link', { name });
const inReader = (page: Page, name: string) =>
  page.locator('.wm-reader').getByRole('button', { name, exact: true });

/** A team whose inbox has the message "Order", and the page of Marie in that inbox. */
async function newTeam() {
  const marie = await newUser(site, { real_name: 'Marie Curie' });
  const paul = await newUser(site, { real_name: 'Paul Langevin' });
  const [client, address] = [await newUser(site), `info${++teams}@${site.domain}`];
  const members = [marie.address, paul.address];
  await site.api('POST', '/accounts', { address, kind: 'team', members });
  await site.send({ to: address, subject: 'Order', messageId: `<order@${teams}.test>` }, client);
  const page = await openMail(site, marie);
  await changeSettings(page, { undoSeconds: 0 });
  await page.reload();
  await teamFolder(page, 'Inbox').click();
  await row(page, 'Order').waitFor();
  return { marie, paul, client, address, page };
}

test('members see who is writing an answer, and who has sent it', async () => {
  const { marie, paul, client, address, page } = await newTeam();
  const other = await site.open(`${site.nodes[1].url}/sign-in`);
  await fakeClock(other).install();
  await other.goto(`${site.nodes[1].url}/sign-in`);
  await signIn(other, paul);
  await teamFolder(other, 'Inbox').click();
  await openMessage(other, 'Order');
  const writing = other.getByText('Marie Curie is writing an answer');

  await openMessage(page, 'Order');
  await inReader(page, 'Reply').click();
  await page.locator('.composer .editor:focus').waitFor();
  await page.keyboard.type('They are on their way.');
  await writing.waitFor();
  expect(await page.getByText('is writing an answer').count()).toBe(0);
  await inspect(other, 'team-writing');
  // Marie leaves her desk.
  await fakeClock(other).fastForward('02:10');
  await writing.waitFor({ state: 'detached' });
  await fakeClock(other).setSystemTime(Date.now());
  await page.keyboard.type(' Ten crates.');
  await writing.waitFor();

  await press(page, 'Send');
  await other.getByText('Answer sent by Marie Curie').waitFor();
  await other.getByText('Sent by Marie Curie', { exact: true }).waitFor();
  await writing.waitFor({ state: 'detached' });
  const { source } = await site.received(client, 'Re: Order');
  expect(source).not.toMatch(new RegExp(`Marie|${marie.address.split('@')[0]}\\b`));

  // Paul answers too, from a mail program.
  const answer = { from: address, to: client.address, inReplyTo: `<order@${teams}.test>` };
  await site.send({ ...answer, subject: 'Re: Order' }, paul);
  await other.getByText('Answer sent by Marie Curie and Paul Langevin').waitFor();
  await inspect(other, 'team-answered');
  await changeSettings(page, { conversations: false });
  await page.reload();
  await page.getByText('Answer sent by Marie Curie and Paul Langevin').waitFor();
  await teamFolder(page, 'Sent').click();
  await page.getByRole('heading', { name: 'Sent' }).first().waitFor({ state: 'attached' });
  await openMessage(page, 'Re: Order');
  await page.getByText('Sent by Paul Langevin', { exact: true }).waitFor();
});

test('a member searches, reports, blocks, snoozes and makes a rule in the team’s mail', async () => {
  const { marie, client, address, page } = await newTeam();
  const api = <T>(path: string) => site.api<T>('GET', `/accounts/${address}${path}`);
  await append(site, marie, [message({ subject: 'Order of my own' })]);
  await site.send({ from: 'a@offers.test', to: address, subject: 'Pills' });
  await page.goto('/webmail?q=order');
  await expect.poll(async () => (await listed(page)).sort()).toEqual(['Order', 'Order of my own']);

  await teamFolder(page, 'Inbox').click();
  await openMessage(page, 'Pills');
  await press(page, 'Actions for this message');
  await choose(page, 'Why is this here?');
  await page.getByRole('dialog').getByText('delivered to the inbox').waitFor();
  await page.keyboard.press('Escape');
  await press(page, 'Actions for this message');
  await choose(page, 'Block the sender');
  await expect.poll(() => api('/filter')).toMatchObject({ deny: ['a@offers.test'] });
  await page.keyboard.press('!');
  const inJunk = () => site.messages(marie, `Other Users/${address}/Junk`);
  await expect.poll(inJunk).toMatchObject([{ flags: expect.arrayContaining(['$junk']) }]);

  await row(page, 'Order').click({ button: 'right' });
  await choose(page, 'Snooze');
  await page.getByRole('button', { name: 'Tomorrow' }).click();
  await teamFolder(page, 'Snoozed').click();
  await row(page, 'Order').getByText('08:00').waitFor();

  await openMessage(page, 'Order');
  await press(page, 'Actions for this message');
  await choose(page, 'Make a rule');
  await page.getByRole('dialog').getByText('Flag', { exact: true }).click();
  await screenshot(page, 'team-rule');
  await press(page, 'Save');
  const conditions = [{ value: client.address }];
  await expect.poll(() => api('/rules')).toMatchObject({ rules: [{ conditions }] });
});

test('a member sends a read receipt and redirects from the team’s address', async () => {
  const { paul, client, address, page } = await newTeam();
  const headers = { 'Disposition-Notification-To': client.address };
  await site.send({ to: address, subject: 'Contract', headers }, client);
  await openMessage(page, 'Contract');
  await press(page, 'Send a receipt');
  const receipt = await site.received(client, 'Contract');
  expect(receipt.source).toMatch(new RegExp(`^From:.*${address}`, 'm'));

  await press(page, 'Actions for this message');
  await choose(page, 'Redirect');
  await page.getByRole('dialog').getByRole('combobox').fill(paul.address);
  await page.keyboard.press('Tab');
  await press(page, 'Redirect');
  await press(page, 'Redirect from my address');
  expect((await site.received(paul, 'Contract')).source).toMatch(
    new RegExp(`^Resent-From:.*${address}`, 'm'),
  );
});

test('a member answers an invitation to the team in its own name', async () => {
  const { marie, address, page } = await newTeam();
  const host = await newUser(site);
  const visit = event('Visit', '27T180000', 'PT1H', ...people(host.address, address));
  const icalEvent = { method: 'REQUEST', content: calendar('METHOD:REQUEST\r\n', visit) };
  await site.send({ to: address, subject: 'Visit', icalEvent }, host);
  await openMessage(page, 'Visit');
  await page.getByText(`You are invited as a member of ${address}.`).waitFor();
  await press(page, 'Accept');
  await page.getByRole('button', { name: 'Accepted' }).waitFor();
  expect((await site.received(host, 'Accepted: Visit')).source).toMatch(
    new RegExp(`^From:.*${marie.address}`, 'm'),
  );
});

test('a member has the team’s signature and the screens about its mail', async () => {
  const { address, page } = await newTeam();
  await page.getByRole('button', { name: `Actions for ${address}`, exact: true }).focus();
  await page.keyboard.press('Enter');
  await choose(page, 'Team settings');
  await press(page, `Edit ${address}`);
  await field(page, 'Signature').click();
  await page.keyboard.type('Your team');
  await press(page, 'Save');
  await page.locator('.setting-rows').getByText('Your team').waitFor();
  await inspect(page, 'team-settings');

  const screens = 'auto-replies rules spam quarantine log storage restore backups'.split(' ');
  const refused: string[] = [];
  page.on('response', (response) => response.status() === 403 && refused.push(response.url()));
  for (const screen of screens) {
    await page.goto(`/accounts/${address}/${screen}`);
    await page.locator('.nav-context').getByText(address).waitFor();
    await screenshot(page, `team-member-${screen}`);
  }
  expect(refused).toEqual([]);
  expect(
    await page
      .getByRole('navigation')
      .getByText(/Addresses|Security/)
      .count(),
  ).toBe(0);
});
