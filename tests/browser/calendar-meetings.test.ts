// Meetings among colleagues: answers, proposals and busy times.

import { expect, test } from 'vitest';
import { addContact, choose, closed, field, inspect, press, start, type Person } from './dav';
import { attendee, calendar, event, people, shown, WEEK } from './events';
import { screenshot, useSite, type Page } from './harness';
import { newUser, openMessage } from './webmail';

const site = useSite();
const colleague = () => start(site, 'calendars', WEEK);

/** Stores a meeting on Tuesday at ten, and waits until the first guest has it. */
async function invite(organizer: Person, title: string, guest: Person, ...others: string[]) {
  const lines = people(organizer.login.address, guest.login.address, ...others);
  await organizer.put(`${title}.ics`, calendar(event(title, '26T100000', 'PT1H', ...lines)));
  await expect.poll(guest.stored).toContain(title);
  await Promise.all([organizer.page.reload(), guest.page.reload()]);
}

async function answerWith(page: Page, item: string) {
  await press(page, 'Other answers');
  await choose(page, item);
}

/** Opens the message of the inbox whose source has a text. */
async function read({ page, login }: Person, text: RegExp) {
  const find = async () => (await site.messages(login)).find(({ source }) => text.test(source));
  await expect.poll(find).toBeDefined();
  await page.goto('/webmail');
  await openMessage(page, (await find())?.subject ?? '');
}

test('an answer with a comment reaches the organizer, who saves an edit that began before it', async () => {
  const [ann, bo] = [await colleague(), await colleague()];
  await invite(ann, 'Review', bo, `nobody@${site.domain}`);
  await shown(ann.page, 'Review').click();
  await ann.page.getByText('the invitation could not be sent').waitFor();
  await press(ann.page, 'Edit');
  await field(ann.page, 'Place').fill('Room 2');

  await shown(bo.page, 'Review (not answered)').and(bo.page.locator('.cal-unsure')).click();
  await answerWith(bo.page, 'Answer with a comment');
  await field(bo.page, 'Decline').check();
  await field(bo.page, 'Comment').fill('Away, "sorry"');
  await inspect(bo.page, 'calendar-comment');
  await press(bo.page, 'Send');
  await shown(bo.page, 'Review (declined)').and(bo.page.locator('.cal-off')).waitFor();
  await expect.poll(ann.stored).toMatch(attendee(bo.login.address, 'PARTSTAT=DECLINED'));

  await press(ann.page, 'Save');
  await closed(ann.page);
  expect(await ann.stored()).toContain('LOCATION:Room 2');
  await shown(ann.page, 'Review').click();
  await ann.page
    .getByRole('listitem')
    .filter({ hasText: '· declined' })
    .getByText('Away, "sorry"')
    .waitFor();
  await inspect(ann.page, 'calendar-answers');
  await read(ann, /method="?REPLY/i);
  await ann.page.locator('.invitation').getByText('Away, "sorry"').waitFor();
  await ann.page.getByText('This answer is in your calendar.').waitFor();
});

test('a guest delegates, and the delegate answers', async () => {
  const [ann, bo, cy] = [await colleague(), await colleague(), await colleague()];
  await invite(ann, 'Board', bo);
  await read(bo, /Board/);
  await bo.page.locator('.wm-body').getByText('Duration: 1 hour').waitFor();
  await answerWith(bo.page, 'Delegate');
  await field(bo.page, 'Who attends in your place').fill(cy.login.address);
  await inspect(bo.page, 'calendar-delegate');
  await press(bo.page, 'Send');
  await expect.poll(cy.stored).toContain('Board');
  await cy.page.reload();
  await shown(cy.page, 'Board').click();
  await press(cy.page, 'Accept');
  await expect.poll(ann.stored).toMatch(attendee(cy.login.address, 'PARTSTAT=ACCEPTED'));
  await shown(ann.page, 'Board').click();
  await ann.page.getByText(`delegated to ${cy.login.address}`).waitFor();
  await ann.page.getByText(`accepted · in place of ${bo.login.address}`).waitFor();
});

test('the organizer declines a proposal, and then accepts it', async () => {
  const [ann, bo] = [await colleague(), await colleague()];
  await invite(ann, 'Lunch', bo);
  await shown(bo.page, 'Lunch').click();
  await answerWith(bo.page, 'Propose another time');
  await field(bo.page, 'Start time').fill('12:30');
  await field(bo.page, 'Comment').fill('Not hungry yet');
  await inspect(bo.page, 'calendar-propose');
  await press(bo.page, 'Send');
  await closed(bo.page);
  expect(await bo.stored()).toContain('T100000');

  await read(ann, /method="?COUNTER/i);
  for (const text of ['12:30 – 13:30', /In your calendar: .*10:00 – 11:00/, 'Not hungry yet'])
    await ann.page.locator('.invitation').getByText(text).waitFor();
  await inspect(ann.page, 'calendar-proposal');
  await press(ann.page, 'Decline the proposal');
  await read(bo, /method="?DECLINECOUNTER/i);
  await bo.page.getByText('The organizer has declined your proposal').waitFor();
  await press(ann.page, 'Accept the proposal');
  await press(ann.page, 'Save');
  await ann.page.getByText('Your calendar has the proposed time.').waitFor();
  await expect.poll(bo.stored).toContain('20410326T123000');
});

test('a member of a group answers an invitation that was sent from an alias', async () => {
  const [ann, bo, cy] = [await colleague(), await colleague(), await newUser(site)];
  const [alias, group] = [`sales@${site.domain}`, `team@${site.domain}`];
  await site.api('POST', '/aliases', { address: alias, destinations: [ann.login.address] });
  await site.api('POST', '/aliases', {
    address: group,
    destinations: [bo.login.address, cy.address],
  });
  await ann.page.reload();
  await ann.page.locator('.cal-grid [data-date="2041-03-25"][tabindex="0"]').press('Enter');
  await field(ann.page, 'Title').fill('Launch');
  await field(ann.page, 'Guests').fill(`${group} `);
  await field(ann.page, 'Invite as').selectOption(alias);
  await press(ann.page, 'Save');
  await expect.poll(bo.stored).toMatch(new RegExp(`^ORGANIZER.*:mailto:${alias}`, 'm'));
  await read(bo, /Launch/);
  await press(bo.page, 'Accept');
  await expect.poll(ann.stored).toMatch(attendee(bo.login.address, 'PARTSTAT=ACCEPTED'));
  await shown(ann.page, 'Launch').click();
  await ann.page.getByText(`accepted · member of ${group}`).waitFor();
});

test('the editor marks conflicts and unknown times, and a meeting is no conflict with itself', async () => {
  const [ann, bo] = [await colleague(), await colleague()];
  await bo.put('a.ics', calendar(event('Dentist', '26T140000', 'PT1H')));
  await invite(ann, 'Sync', bo, 'out@example.net');
  const { page } = ann;
  const states = () => page.locator('.busy-state').allInnerTexts();
  await shown(page, 'Sync').click();
  await press(page, 'Edit');
  await expect.poll(states).toEqual(['Free', 'Free', 'Times unknown']);
  await field(page, 'Start time').fill('14:30');
  await expect.poll(states).toEqual(['Free', 'Conflict', 'Times unknown']);
  expect(await page.getByRole('group', { name: 'Busy times' }).textContent()).toContain(
    'Busy: 14:00 – 15:00',
  );
  await inspect(page, 'calendar-busy-times');
  const save = await page.getByRole('button', { name: 'Save' }).boundingBox();
  expect(save?.y, 'Save is in the window').toBeLessThan(800);
});

test('the busy times of a colleague lie over the calendar, and those of an outsider are refused', async () => {
  const [{ page }, bo] = [await colleague(), await colleague()];
  await bo.put('a.ics', calendar(event('Dentist', '26T140000', 'PT2H')));
  await press(page, 'Show a colleague’s busy times');
  await field(page, 'Colleague').fill('out@example.net');
  await press(page, 'Add');
  await page.getByText('Only those of your colleagues can be shown.').waitFor();
  await field(page, 'Colleague').fill(bo.login.address);
  await press(page, 'Add');
  await closed(page);
  await page.reload();
  await shown(page, `${bo.login.address} (busy)`).filter({ hasText: '14:00' }).waitFor();
  expect(await page.getByText('Dentist').count()).toBe(0);
  await inspect(page, 'calendar-colleague');
  await press(page, `Remove ${bo.login.address}`);
  await shown(page, 'Busy').waitFor({ state: 'detached' });
});

test('guests are chosen with the keys of the composer, and keep their names', async () => {
  const { page, login, stored } = await colleague();
  const cards = { Hélène: 'h.roy@example.net', Helmut: 'h.berg@example.net' };
  for (const [name, email] of Object.entries(cards))
    await addContact(page, login.username, name, `EMAIL:${email}`);
  await page.reload();
  await page.locator('.cal-grid [data-date="2041-03-25"][tabindex="0"]').press('Enter');
  await field(page, 'Title').fill('Launch');
  const guests = field(page, 'Guests');
  const chips = () => page.getByRole('dialog').locator('.chips .chip').allInnerTexts();
  await guests.pressSequentially('hel');
  await page.getByRole('option', { name: 'Hélène', selected: true }).waitFor();
  await guests.press('ArrowDown');
  await screenshot(page, 'calendar-guests-offered');
  await guests.press('Enter');
  await guests.pressSequentially('hel');
  await page.getByRole('option', { name: 'Hélène' }).click();
  await guests.pressSequentially('Lee, Ann <ann@example.net>,wrong@example.net ');
  await guests.press('Backspace');
  expect(await chips()).toEqual(['Helmut', 'Hélène', 'Lee, Ann']);
  await guests.pressSequentially('last@example.net');
  await inspect(page, 'calendar-guests');
  await press(page, 'Save');
  await closed(page);
  const text = await stored();
  for (const [name, email] of Object.entries(cards))
    expect(text).toMatch(attendee(email, `CN=${name}`));
  expect(text).toMatch(attendee('last@example.net', 'NEEDS-ACTION'));
  expect(text).not.toContain('wrong@');
});

test('a room is chosen from a list, and its answer is shown', async () => {
  const room = { address: `blue@${site.domain}`, real_name: 'Blue room', kind: 'room' };
  await site.api('POST', '/accounts', room);
  const [ann, bo] = [await colleague(), await colleague()];
  const book = async ({ page }: Person, title: string) => {
    await press(page, 'New event');
    await field(page, 'Title').fill(title);
    await field(page, 'Room').selectOption('Blue room');
    expect(await field(page, 'Place').inputValue()).toBe('Blue room');
  };
  await book(ann, 'First');
  await press(ann.page, 'Save');
  await ann.page.getByText('Blue room is booked.').waitFor();
  expect(await ann.stored()).toMatch(attendee(room.address, 'CUTYPE=ROOM'));

  await book(bo, 'Second');
  await bo.page
    .getByRole('listitem')
    .filter({ hasText: room.address })
    .getByText('Conflict')
    .waitFor();
  await inspect(bo.page, 'calendar-room');
  await press(bo.page, 'Save');
  await bo.page.getByText('Blue room has declined.').waitFor();
  await shown(bo.page, 'Second').click();
  await bo.page.getByText('room · declined').waitFor();
  await screenshot(bo.page, 'calendar-room-declined');
});
