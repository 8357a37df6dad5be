// Paused forwards, what a former delegate has set, and declining a share.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Login, type Page } from './harness';

const site = useSite({ accounts: 7 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

/** Changes a resource of the API in a session of this account. */
async function putAs(login: Login, path: string, body: object) {
  const page = await site.signIn(login);
  const headers = { 'content-type': 'application/json', 'x-requested-with': 'estafette' };
  const request = { url: `/api/v1${path}`, method: 'PUT', headers, body: JSON.stringify(body) };
  const status = await page.evaluate(async (one) => (await fetch(one.url, one)).status, request);
  expect(status).toBe(200);
}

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
  const forward = { to: ['spy@elsewhere.test'], keep_copy: true };
  await putAs(helper, `/accounts/${bob.username}/forward`, forward);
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

test('revoking the archive of a former delegate ends the journal', async () => {
  const [archivist, vault] = site.accounts.slice(5);
  const delegates = `/domains/${site.domain}/delegates`;
  const journal = `/domains/${site.domain}/journal`;
  await site.api('PUT', `${delegates}/${archivist.username}`, { rights: ['journal'] });
  await putAs(archivist, journal, { archive: vault.address });
  await site.api('DELETE', `${delegates}/${archivist.username}`);

  const page = await site.signIn('administrator', delegates);
  const row = page.getByRole('row', { name: 'Archive of the journal' });
  await row.getByRole('checkbox').check({ force: true });
  await screenshot(page, 'leavers-journal');
  await press(page, 'Revoke');
  const question = page.getByRole('alertdialog');
  await question.getByText('A journal whose archive is revoked ends.').waitFor();
  await screenshot(page, 'leavers-journal-revoke');
  await question.getByRole('button', { name: 'Revoke' }).click();
  await page.getByText('Settings revoked: 1.').waitFor();
  expect(await site.api('GET', journal)).toMatchObject({ archive: null });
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
