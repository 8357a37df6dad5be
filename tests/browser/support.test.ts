// A ticket goes from a mailbox owner to the administrator and on to the operator.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const site = useSite();
const SUBJECT = '<b>No mail</b> since Monday';
const TEXT = '<img src="x"> Nothing arrives.';

test('a ticket is opened, passed on, answered and closed', async () => {
  const [user, administrator] = [await site.login('owner'), await site.login('administrator')];
  const owner = await site.signIn(user, `/accounts/${user.username}/support`);
  await owner.getByRole('button', { name: 'New ticket' }).click();
  await owner.getByLabel('Subject').fill(SUBJECT);
  await owner.getByLabel('Description').fill('x'.repeat(8001));
  await owner.getByRole('button', { name: 'Send' }).click();
  await owner.getByText(/Shorten the text/).waitFor();
  expect(await owner.getByLabel('Subject').inputValue()).toBe(SUBJECT);
  await owner.getByLabel('Description').fill(TEXT);
  await owner.getByRole('button', { name: 'Send' }).click();
  await owner.getByRole('list', { name: 'Conversation' }).getByText(TEXT).waitFor();
  await site.received(administrator, `[Ticket 1] ${SUBJECT}`);

  const staff = await site.signIn(administrator, `/domains/${site.domain}/tickets`);
  await staff.getByRole('link', { name: SUBJECT }).click();
  await staff.getByLabel('Reply').fill('The provider will look at it.');
  await staff.getByRole('button', { name: 'Pass to the provider' }).click();
  await staff.getByText('With the provider').waitFor();

  const operator = await site.signIn('operator', '/operator/tickets');
  await operator.getByRole('link', { name: SUBJECT }).click();
  await operator.getByLabel('Reply').fill('The MX record is fixed.');
  await operator.getByRole('button', { name: 'Close ticket' }).click();
  await operator.getByRole('button', { name: 'Reopen ticket' }).waitFor();
  await site.received(user, `[Ticket 1] Closed: ${SUBJECT}`);
  await axe(operator);
  await screenshot(operator, 'ticket');

  await owner.reload();
  await owner.getByRole('button', { name: 'Reopen ticket' }).click();
  await owner.getByText('Awaiting answer').waitFor();

  await staff.getByRole('link', { name: 'All tickets' }).click();
  await staff.getByRole('table').getByText('Awaiting answer').waitFor();
  await staff.getByLabel('Select all').check();
  await staff.getByRole('group', { name: 'Selection' }).getByText('Close').click();
  await staff.getByRole('table').getByText('Closed').waitFor();
});
