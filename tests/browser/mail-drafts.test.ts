// No typed word is lost, and no draft is sent twice: on a slow network, and beside other clients.

import { describe, expect, test } from 'vitest';
import { axe, changeView, overflow, screenshot, useSite, waitFor } from './harness';
import type { Login, Page, View } from './harness';
import { append, callJmap, changeSettings, imap, message, newUser } from './webmail';
import { openFolder, openMail, openMessage, row } from './webmail';

const site = useSite();
const API = '**/jmap/api';

const editor = (page: Page) => page.locator('.composer .editor');
const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const closed = (page: Page) => page.locator('.composer').waitFor({ state: 'detached' });
const focused = (page: Page) => page.locator('.composer .editor:focus').waitFor();
const warned = (page: Page, text: string) => page.locator('.composer').getByText(text).waitFor();
const sources = async (login: Login, name?: string, about = 'Plan') =>
  (await site.messages(login, name))
    .filter(({ subject }) => subject.includes(about))
    .map(({ source }) => source.replace(/=\r\n/g, ''));
const texts = async (login: Login, name?: string) =>
  (await sources(login, name)).map((source) => source.split('\r\n\r\n')[1].trim()).sort();
const drafts = (login: Login) => expect.poll(() => texts(login, 'Drafts'), { timeout: 20_000 });

async function start(view: View = {}) {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  const mail = { from: bob.address, to: ann.address, text: 'Shall we meet next week?' };
  const stored = ['Other', 'Plan'].map((subject) => message({ ...mail, subject }));
  await append(site, ann, stored);
  const page = await openMail(site, ann, '/webmail', view);
  await changeSettings(page, { undoSeconds: 0 });
  await row(page, 'Plan').waitFor();
  return { ann, bob, page };
}

/** Holds back the matching requests while `work` runs. */
async function stalled(page: Page, work: () => Promise<unknown>, url: string | RegExp = API) {
  let release = () => {};
  const gate = new Promise<void>((resolve) => (release = resolve));
  await page.route(url, (route) => gate.then(() => route.fallback()));
  await work();
  release();
}

describe('early typing', () => {
  test('reaches a reply, and runs no shortcut', async () => {
    const { ann, bob, page } = await start();
    await openMessage(page, 'Plan');
    await stalled(page, async () => {
      await page.keyboard.type('rYes! Mondaz');
      await page.keyboard.press('Backspace');
      await page.keyboard.type('y works\nÀ ');
    });
    await page.keyboard.type('bientôt, says ', { delay: 60 });
    await focused(page);
    await page.keyboard.type('Ann');
    await page.keyboard.press('Control+Enter');
    const { source } = await site.received(bob, 'Re: Plan');
    expect(source).toContain('\nYes! Monday works\r\n=C3=80 bient=C3=B4t, says Ann\r\n');
    expect([await sources(ann), await sources(ann, 'INBOX', 'Other')].flat()).toHaveLength(2);
  });

  test('fills the fields of a new message and of a forward, as later typing does', async () => {
    const { bob, page } = await start();
    const type = async (text: string) => {
      for (const key of text) await page.keyboard.press(key === '\t' ? 'Tab' : key);
    };
    const send = async (subject: string) => {
      await focused(page);
      await page.keyboard.press('Control+Enter');
      await closed(page);
      return (await site.received(bob, subject)).source;
    };
    await openMessage(page, 'Plan');
    await stalled(page, () => type(`c${bob.address}\tEarly\tSee #1!`));
    expect(await send('Early')).toContain('\nSee #1!');
    await stalled(page, () => type(`f${bob.address}\t\tSee #2!`));
    expect(await send('Fwd: Plan')).toMatch(/\nSee #2!.*Shall we meet/s);
    await page.keyboard.press('c');
    await page.locator('[name=to]:focus').waitFor();
    await type(`Roe, Bo <${bob.address}>\tLate\tSee #3!`);
    expect(await send('Late')).toMatch(/To: "Roe, Bo".*\nSee #3!/s);
  });

  test('is kept if the reply cannot be opened', async () => {
    const { page } = await start();
    await openMessage(page, 'Plan');
    await page.route(API, (route) => route.abort());
    await page.keyboard.type('rYes! ');
    await page.getByText('The message could not be opened.').waitFor();
    await page.keyboard.type('Monday works');
    await page.unroute(API);
    await axe(page);
    await screenshot(page, 'compose-early');
    await page.locator('.early-text').getByRole('button', { name: 'Try again' }).click();
    await editor(page).getByText('Yes! Monday works').waitFor();
  });

  test('reaches a dialog that is loading, and a search field that is hidden', async () => {
    const { ann, page } = await start();
    await append(site, ann, [], 'Projects');
    await changeSettings(page, { layout: 'off' });
    await page.locator('.wm-panes.off').waitFor();
    await page.getByRole('link', { name: 'Projects' }).waitFor();
    await openMessage(page, 'Plan');
    await stalled(page, () => page.keyboard.type('vproje\n'), /Dialogs.*\.js/);
    await site.received(ann, 'Plan', 'Projects');
    await openFolder(page, 'Inbox');
    await openMessage(page, 'Other');
    await page.keyboard.type('/meet next\n');
    await page.waitForURL((url) => url.searchParams.get('q') === 'meet next');
    expect(await sources(ann, 'INBOX', 'Other')).toHaveLength(1);
  });
});

describe('a reply', () => {
  test('is written below its message, and survives leaving the conversation', async () => {
    const { ann, bob, page } = await start();
    await page.setViewportSize({ width: 1440, height: 900 });
    await openMessage(page, 'Other');
    await page.keyboard.press('r');
    await focused(page);
    const opened = await openMessage(page, 'Plan');
    await page.locator('.wm-answers button').first().click();
    await focused(page);
    expect(await page.locator('.composer, .composer-tab').count()).toBe(1);
    await page.keyboard.type('Monday works');
    const above = await opened.boundingBox();
    const below = await page.locator('.wm-reader .composer').boundingBox();
    expect(above && below && above.y > 0 && above.y + above.height <= below.y).toBe(true);
    await press(page, 'More options');
    await page.getByRole('menuitem', { name: 'Request a read receipt' }).click();
    await page.getByText('Draft saved').waitFor();
    await axe(page);
    await screenshot(page, 'compose-inline');
    await openMessage(page, 'Other');
    await page.locator('.composer-tab').getByText('Re: Plan').waitFor();
    await openMessage(page, 'Plan');
    await page.locator('.wm-reader .editor').getByText('Monday works').click();
    await page.keyboard.press('Home');
    await page.keyboard.type('Ye');
    await imap(site, ann, async (client) => {
      await client.mailboxOpen('INBOX');
      await client.messageDelete({ subject: 'Plan' });
    });
    await page.locator('.dock .composer').waitFor();
    await page.keyboard.type('s! ');
    await press(page, 'Send');
    const { source } = await site.received(bob, 'Re: Plan');
    expect(source).toContain('\nYes! Monday works');
    expect(source).toContain(`Disposition-Notification-To: <${ann.address}>`);
    await drafts(ann).toEqual([]);
  });

  test('keeps its text and its file when it is widened, and when another tab takes it', async () => {
    const { ann, bob, page } = await start();
    await append(site, ann, [
      message({ subject: 'Trip', from: site.accounts[0].address, to: bob.address }),
    ]);
    await openMessage(page, 'Trip');
    await page.keyboard.type('rCount me in');
    await focused(page);
    const file = { name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('Some notes') };
    await page.locator('.composer-attach input').setInputFiles(file);
    await page.locator('.composer').getByRole('link', { name: file.name }).waitFor();
    await press(page, 'Reply to all');
    await page.locator('.chip').getByText(bob.address).waitFor();
    await page.getByText('Draft saved').waitFor();
    const tab = await page.context().newPage();
    await tab.goto('/webmail');
    await openFolder(tab, 'Drafts');
    await row(tab, 'Re: Trip').click();
    await tab.keyboard.type('Yes! ');
    await focused(tab);
    await press(tab, 'Save and close');
    await editor(page).getByText('Yes! Count me in').waitFor();
    await press(page, 'Write in a window');
    await press(page, 'Send');
    expect((await site.received(bob, 'Trip')).source).toMatch(/Yes! Count me in.*U29tZSBub3Rlcw/s);
    expect(await sources(ann, 'Drafts', 'Trip')).toEqual([]);
  });

  test('honours a subaddress, Reply-To and Mail-Followup-To', async () => {
    const { ann, bob, page } = await start();
    const [shop, team] = [ann.address.replace('@', '+shop@'), (await newUser(site)).address];
    await append(site, ann, [
      message({ subject: 'Order', from: bob.address, to: shop }),
      message({ subject: 'Form', from: ann.address, to: team, replyTo: bob.address }),
      message({ subject: 'Thread', to: team, headers: { 'Mail-Followup-To': bob.address } }),
    ]);
    const answer = async (subject: string) => {
      await openMessage(page, subject);
      await page.keyboard.press('a');
      await press(page, 'Send');
      await closed(page);
      return (await site.received(bob, subject)).source.match(/^(From|To|Cc): .*/gm)?.sort();
    };
    const [from, to] = [`From: <${ann.address}>`, `To: <${bob.address}>`];
    expect(await answer('Order')).toEqual([`From: <${shop}>`, to]);
    expect(await answer('Form')).toEqual([`Cc: <${team}>`, from, to]);
    expect(await answer('Thread')).toEqual([from, to]);
  });
});

describe('a draft', () => {
  async function openDraft(page: Page) {
    await page
      .getByRole('link', { name: /Drafts|Brouillons/ })
      .first()
      .click();
    await row(page, 'Plan B').click();
    await focused(page);
    return page;
  }

  /** Opens the draft of a mail program. `replace` saves or sends it as that program would. */
  async function startDraft(view: View = {}) {
    const { ann, bob, page } = await start(view);
    const from = `Shop <${ann.address.replace('@', '+shop@')}>`;
    const headers = { 'Disposition-Notification-To': from, 'X-Priority': '1', FCC: 'imap://Sent' };
    const mail = {
      from,
      headers,
      to: bob.address,
      subject: 'Plan B',
      messageId: '<1@example.net>',
    };
    const replace = async (text: string, place = 'Drafts', more = {}) => {
      const raw = await message({ ...mail, text, ...more });
      await imap(site, ann, async (client) => {
        const { exists } = await client.mailboxOpen('Drafts');
        await client.append(place, raw, place === 'Drafts' ? ['\\Draft'] : []);
        if (exists) await client.messageDelete('1');
      });
    };
    await replace('one');
    const another = async () => openDraft(await openMail(site, ann));
    return { ann, bob, page: await openDraft(page), replace, another };
  }

  test('of another program keeps its sender and its fields', async () => {
    const { ann, bob, page } = await startDraft();
    await press(page, 'Send');
    const { source } = await site.received(bob, 'Plan B');
    for (const name of ['From', 'Disposition-Notification-To']) {
      expect(source).toContain(`${name}: "Shop" <${ann.address.replace('@', '+shop@')}>`);
    }
    expect(source).toContain('X-Priority: 1');
    expect(source).not.toContain('imap://');
    await drafts(ann).toEqual([]);
  });

  test('follows other clients while it is unchanged, and is kept beside theirs otherwise', async () => {
    const { ann, page, replace, another } = await startDraft({ language: 'fr', dark: true });
    const shows = (one: Page, text: string) =>
      waitFor(text, async () => (await editor(one).inputValue()).trim() === text);
    await replace('two');
    await shows(page, 'two');
    const other = await another();
    await editor(other).fill('three');
    await shows(page, 'three');
    await editor(page).fill('four');
    await shows(other, 'four');
    await stalled(page, async () => {
      await editor(page).fill('here');
      await editor(other).fill('there');
      await drafts(ann).toEqual(['there']);
    });
    await warned(page, 'Les deux versions sont conservées');
    await page.getByText('Brouillon enregistré').waitFor();
    await drafts(ann).toEqual(['here', 'there']);
    await changeView(page, { phone: true, dark: true });
    await axe(page);
    expect(await overflow(page)).toBe(0);
    await screenshot(page, 'compose-conflict-phone');
    await press(other, 'Discard the draft');
    await press(other, 'Discard');
    await drafts(ann).toEqual(['here']);
  });

  test('that was sent elsewhere says so, and leaves again only on request, with a new ID', async () => {
    const { ann, bob, page, another } = await startDraft();
    await press(await another(), 'Send');
    await warned(page, 'already sent');
    await editor(page).fill('two');
    await press(page, 'Send');
    await press(page, 'Send anyway');
    await closed(page);
    const ids = (await sources(bob)).map((source) => /^Message-ID:\s+(.*)/im.exec(source)?.[1]);
    expect(new Set(ids).size).toBe(2);
    expect([await texts(ann, 'Sent'), await texts(ann, 'Drafts')]).toEqual([['one', 'two'], []]);
  });

  test.each([
    ['already sent', {}],
    ['sent, replaced or deleted', { messageId: '<2@example.net>' }],
  ])('is stopped if a mail program has just sent it (%s)', async (warning, more) => {
    const { ann, bob, page, replace } = await startDraft();
    await stalled(page, async () => {
      await editor(page).fill('two');
      await press(page, 'Send');
      await replace('one', 'Sent', more);
    });
    await warned(page, 'The message was not sent');
    await warned(page, warning);
    expect([await texts(bob), await texts(ann, 'Drafts')]).toEqual([[], ['two']]);
  });

  test('is sent once at most by two devices at the same moment', async () => {
    const { bob, page, another } = await startDraft();
    const both = [page, await another()];
    const send = () => Promise.all(both.map((one) => press(one, 'Send')));
    await stalled(both[0], () => stalled(both[1], send));
    for (const one of both) await one.getByText(/The message was (not )?sent/).waitFor();
    expect((await texts(bob)).length).toBeLessThan(2);
  });

  test('whose submission hangs is not sent again after another device has sent it', async () => {
    const { bob, page, another } = await startDraft();
    let failures = 0;
    await page.route(API, (route) => {
      if (!route.request().postData()?.includes('idempotencyKey')) return route.fallback();
      return (failures++, route.abort());
    });
    await press(page, 'Send');
    await waitFor('an attempt', () => failures > 0);
    await press(await another(), 'Send');
    await site.received(bob, 'Plan B');
    page.on('dialog', (dialog) => void dialog.accept());
    // In the other order, the old document could get the refusal.
    await page.reload();
    await page.unroute(API);
    await warned(page, 'already sent');
    expect(await texts(bob)).toEqual(['one']);
  });

  test('is no conflict with its own versions whose responses were lost', async () => {
    const { ann, bob, page } = await startDraft();
    let requests = 0;
    await page.route(API, async (route) => {
      const isChange = /\/set"/.test(route.request().postData() ?? '');
      // Two creations, a removal and the submission.
      if (!isChange || ![1, 2, 4, 7].includes(++requests)) return route.fallback();
      await route.fetch();
      await route.abort('timedout');
    });
    await editor(page).fill('two');
    await page.getByText('Not saved on the server yet').waitFor();
    await press(page, 'Send');
    await closed(page);
    const all = [texts(bob), texts(ann, 'Sent'), texts(ann, 'Drafts')];
    expect(await Promise.all(all)).toEqual([['two'], ['two'], []]);
  });

  test.each(['Empty', 'Delete'])(
    'that is scheduled is cancelled with its folder: %s',
    async (action) => {
      const { ann, page } = await startDraft();
      await press(page, 'Send later');
      await page.getByRole('menuitem', { name: /Tomorrow morning/ }).click();
      await closed(page);
      await imap(site, ann, async (client) => {
        await client.mailboxCreate('Waiting');
        await client.mailboxOpen('Sent');
        await client.messageMove('1', 'Waiting');
      });
      await page.reload();
      for (const [answer, undoStatus] of [
        ['Go back', 'pending'],
        ['Delete and do not send', 'canceled'],
      ]) {
        expect(await texts(ann, 'Waiting')).toEqual(['one']);
        await page.getByRole('link', { name: 'Waiting' }).hover();
        await press(page, 'Actions for Waiting');
        await page.getByRole('menuitem', { name: action, exact: true }).click();
        await page.getByRole('alertdialog').getByRole('button', { name: action }).click();
        await press(page, answer);
        await expect
          .poll(() => callJmap(page, 'EmailSubmission/get', {}))
          .toMatchObject({ list: [{ undoStatus }] });
      }
      await expect
        .poll(() => callJmap(page, 'Email/query', { filter: { subject: '"Plan B"' } }))
        .toMatchObject({ ids: [] });
    },
  );

  test('that is scheduled is cancelled by its deletion', async () => {
    const { ann, page } = await startDraft();
    type Submissions = { list: { undoStatus: string }[] };
    const status = async () =>
      (await callJmap<Submissions>(page, 'EmailSubmission/get', {})).list[0].undoStatus;
    await press(page, 'Send later');
    await page.getByRole('menuitem', { name: /Tomorrow morning/ }).click();
    await closed(page);
    await openFolder(page, 'Sent');
    await openMessage(page, 'Plan B');
    await page.keyboard.press('#');
    await press(page, 'Go back');
    expect([await status(), await texts(ann, 'Sent')]).toEqual(['pending', ['one']]);
    await page.keyboard.press('#');
    await press(page, 'Delete and do not send');
    await site.received(ann, 'Plan B', 'Trash');
    expect([await status(), await texts(ann, 'Sent')]).toEqual(['canceled', []]);
  });
});
