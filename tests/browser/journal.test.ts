// The page of a domain's journal, with an archive behind a relay host on loopback.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';
import { useRelay } from './relay';

const { relay, relayed } = await useRelay();
const site = useSite({ settings: { relay, login: { recent_sign_in: '4s', failure_delay: 0 } } });

test('an administrator proves an archive, and sees the reports that it refuses', async () => {
  const [ann] = site.accounts;
  const domain = ann.address.split('@')[1];
  const administrator = await site.login('administrator');
  const page = await site.signIn(administrator, `/domains/${domain}/journal`);
  const sees = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const press = (name: string) => page.getByRole('button', { name, exact: true }).last().click();
  const session = () => page.evaluate(() => fetch('/api/v1/session').then((got) => got.text()));
  const growOld = () => expect.poll(session, { timeout: 20_000 }).toContain('"recent":false');
  const givePassword = async () => {
    await page.getByLabel('Your password', { exact: true }).fill(administrator.password);
    await page.keyboard.press('Enter');
  };

  await page.getByLabel('Address of the archive').fill('archive@vault.example.net');
  await growOld();
  await press('Start the journal');
  await givePassword();
  await sees(/^Nothing has changed yet/);
  const code = () => relayed.join('\n').match(/^[0-9a-f]{16}$/m)?.[0];
  await expect.poll(code).toBeDefined();
  await page.getByLabel('Code', { exact: true }).fill(code()!);
  await screenshot(page, 'journal-code');
  await growOld();
  await press('Start the journal');
  await givePassword();
  await sees('All accounts of this domain');

  await site.api('PUT', `/domains/${domain}/journal`, { archive: 'gone@vault.example.net' });
  await site.send({ from: 'joe@example.net', to: ann.address, subject: 'Order', text: 'Two.' });
  await sees('550 5.1.1 User unknown');
  await sees(/^One report, /);
  const attempt = await page.locator('main time').getAttribute('datetime');
  expect(Math.abs(Date.parse(attempt!) - Date.now())).toBeLessThan(600_000);
  await axe(page);
  await screenshot(page, 'journal-waiting');

  await press('Discard the waiting reports');
  await page.getByRole('alertdialog').getByRole('textbox').fill(domain);
  await growOld();
  await press('Discard the waiting reports');
  await givePassword();
  await sees('No reports');
});
