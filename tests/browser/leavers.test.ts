// Paused forwards, what a former delegate has set, and declining a share.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 5 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

test('an owner sees paused forwards, and an administrator confirms one', async () => {
  const ann = site.accounts[0];
  const home = `/accounts/${ann.username}`;
  const [known, unknown] = ['accountant@elsewhere.test', 'thief@elsewhere.test'];
  await site.api('PUT', `${home}/forward`, { to: [known, unknown], keep_copy: false });
  for (const disabled of [true, false]) await site.api('PATCH', home, { disabled });

  const own = await site.signIn(ann, `${home}/forwarding`);
  await own.getByText('ask an administrator to confirm').waitFor();
  expect(await own.getByRole('button', { name: 'Confirm all' }).count()).toBe(0);
  await own.getByText('Keep a copy in this mailbox').waitFor();
  expect(await own.getByText('New mail will not appear').count()).toBe(0);
  await screenshot(own, 'leavers-paused-owner');

  const page = await site.signIn('administrator', home);
  await page.getByText('Forwarding to the outside is paused').waitFor();
  await axe(page);
  await screenshot(page, 'leavers-paused');
  await press(page, `Confirm ${known}`);
  await page.getByRole('alertdialog').getByRole('button', { name: 'Confirm' }).click();
  await page.getByText('Forwarding has resumed.').waitFor();
  expect(await site.api('GET', home)).toMatchObject({
    paused_forwards: { destinations: [unknown] },
  });
});

test('an administrator revokes what a former delegate has set', async () => {
  const [, bob, helper] = site.accounts;
  const delegates = `/domains/${site.domain}/delegates`;
  await site.api('PUT', `${delegates}/${helper.username}`, { rights: ['accounts'] });
  const own = await site.signIn(helper);
  const status = await own.evaluate(async (account) => {
    const response = await fetch(`/api/v1/accounts/${account}/forward`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json', 'x-requested-with': 'estafette' },
      body: JSON.stringify({ to: ['spy@elsewhere.test'], keep_copy: true }),
    });
    return response.status;
  }, bob.username);
  expect(status).toBe(200);
  await site.api('DELETE', `${delegates}/${helper.username}`);

  const page = await site.signIn('administrator', delegates);
  const row = page.getByRole('row', { name: 'spy@elsewhere.test' });
  await row.getByRole('checkbox').check({ force: true });
  await axe(page);
  await screenshot(page, 'leavers-former-staff');
  await press(page, 'Revoke');
  await page.getByRole('alertdialog').getByRole('button', { name: 'Revoke' }).click();
  await page.getByText('Settings revoked: 1.').waitFor();
  expect(await site.api('GET', `/accounts/${bob.username}`)).toMatchObject({ forward_to: [] });
});

test('a recipient declines a share, and takes that back', async () => {
  const [owner, guest] = site.accounts.slice(3);
  const acl = `/accounts/${owner.username}/mailboxes/acl`;
  await site.api('POST', `/accounts/${owner.username}/mailboxes`, { name: 'Offers' });
  await site.api('PUT', `${acl}/${guest.address}`, { mailbox: 'Offers', rights: 'lr' });
  const page = await site.signIn(guest, `/accounts/${guest.username}/sharing`);
  const answer = async (name: string) => {
    await press(page, `Actions for Offers (${owner.address})`);
    await page.getByRole('menuitem', { name, exact: true }).click();
  };
  await answer('Decline');
  await page.getByText('Declined', { exact: true }).waitFor();
  await axe(page);
  await screenshot(page, 'leavers-declined');

  const theirs = await site.signIn(owner, `/accounts/${owner.username}/sharing`);
  await theirs.getByText('Declined', { exact: true }).waitFor();
  await screenshot(theirs, 'leavers-declined-owner');
  await answer('Accept');
  await page.getByText('Declined', { exact: true }).waitFor({ state: 'detached' });
});
