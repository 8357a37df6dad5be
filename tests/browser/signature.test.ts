// The signature template of a domain, from the manager to the message that is sent.

import { expect, test } from 'vitest';
import { inspect, press } from './dav';
import { useSite, type Page } from './harness';
import { callJmap, changeSettings, newUser, openMail } from './webmail';

const site = useSite();
const FOOTER = 'Acme Ltd, registered in England';

const lines = async (page: Page, selector: string) =>
  (await page.locator(selector).innerText()).split('\n').filter(Boolean);

async function compose(page: Page) {
  await page.goto('/webmail');
  await page.getByRole('button', { name: 'New message' }).first().click();
  return lines(page, '.composer .estafette-signature');
}

test('an administrator sets a signature, and the webmail fills it for each sender', async () => {
  const manager = await site.signIn('administrator', `/domains/${site.domain}`);
  await manager.getByRole('search').getByRole('combobox').fill('signature');
  await manager.getByRole('option', { name: 'Signature' }).first().click();
  const template = manager.getByLabel('Template', { exact: true });
  await template.fill('{phone}');
  await press(manager, 'Save');
  await manager.getByText('is not one of the placeholders').waitFor();
  await manager.getByText('The template is HTML').click();
  await template.fill(
    `<b>{name}</b><br>Written by {writer}<br>{signature}<br>\n<a href="mailto:{address}">{address}</a><br>${FOOTER}`,
  );
  await expect
    .poll(() => lines(manager, '.signature-preview'))
    .toEqual(['Anna Example', 'Sales, +44 20 7946 0000', `anna@${site.domain}`, FOOTER]);
  await press(manager, 'Save');
  await manager.getByText('The signature is saved.').waitFor();
  await inspect(manager, 'signature');

  const [ann, bob] = [await newUser(site, { real_name: 'Ann <i>& Co' }), await newUser(site)];
  const team = `support@${site.domain}`;
  const members = [ann.address];
  await site.api('POST', '/accounts', {
    address: team,
    real_name: 'Support',
    kind: 'team',
    members,
  });
  const page = await openMail(site, ann);
  page.on('dialog', (dialog) => void dialog.accept());
  await changeSettings(page, { undoSeconds: 0 });
  expect(await compose(page)).toEqual(['Ann <i>& Co', ann.address, FOOTER]);
  await page
    .locator('.composer')
    .getByRole('combobox', { name: 'From' })
    .selectOption({ label: `Support <${team}>` });
  await expect
    .poll(() => lines(page, '.composer .estafette-signature'))
    .toEqual(['Support', 'Written by Ann <i>& Co', team, FOOTER]);
  await page.locator('[name=to]').fill(bob.address);
  await page.locator('[name=subject]').fill('Signed');
  await press(page, 'Send');
  await expect.poll(async () => (await site.messages(bob))[0]?.source).toContain(FOOTER);

  const { list } = await callJmap<{ list: { id: string }[] }>(page, 'Identity/get', {});
  await callJmap(page, 'Identity/set', { update: { [list[0].id]: { textSignature: 'Buyer' } } });
  expect(await compose(page)).toEqual(['Ann <i>& Co', 'Buyer', ann.address, FOOTER]);
  await site.api('PUT', `/domains/${site.domain}/signature`, { text: FOOTER });
  expect(await compose(page)).toEqual(['Buyer']);
});
