// The calendar that the server derives from the contacts.

import { expect, test } from 'vitest';
import { addContact, closed, inspect, start } from './dav';
import { shown, WEEK } from './events';
import { useSite } from './harness';

const site = useSite();

test.each([
  ['en', 'Birthdays'],
  ['fr', 'Anniversaires'],
] as const)('a birthday is shown, is read-only, and can be hidden (%s)', async (language, name) => {
  const { page, login } = await start(site, 'calendars', WEEK, { language });
  await addContact(page, login.username, 'Zoé Roy', 'BDAY:1985-03-27');
  await page.reload();
  await shown(page, 'Zoé Roy (1985)').waitFor();
  await inspect(page, `calendar-birthdays-${language}`);
  await shown(page, 'Zoé Roy').click();
  await page.getByRole('dialog').getByText(name).waitFor();
  expect(await page.getByRole('dialog').locator('.form-actions').count()).toBe(0);
  await page.keyboard.press('Escape');
  await closed(page);
  await page.getByRole('checkbox', { name }).uncheck();
  await shown(page, 'Zoé Roy').waitFor({ state: 'detached' });
});
