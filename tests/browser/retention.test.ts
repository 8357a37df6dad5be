// Retention rules in the manager, and their note on a folder in the webmail.
// Debian packages: gcc

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { axe, overflow, screenshot, useSite, type Page } from './harness';

const site = useSite({ nodes: 1 });
const DAY_NS = 86_400n * 10n ** 9n;

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

/** Restarts the server with a clock that is some days ahead. */
async function letDaysPass(days: bigint) {
  const { node } = site;
  const source = fileURLToPath(new URL('../../chaos/shim/clock.c', import.meta.url));
  const library = join(node.folder, 'clock.so');
  const offset = join(node.folder, 'clock');
  execFileSync('gcc', ['-shared', '-fPIC', '-o', library, source, '-ldl', '-pthread']);
  fs.writeFileSync(offset, new BigInt64Array([days * DAY_NS]));
  const { demo } = node.ready;
  await node.kill();
  fs.rmSync(join(node.data, 'store/clock'), { force: true });
  vi.stubEnv('LD_PRELOAD', library).stubEnv('CHAOS_CLOCK', offset);
  await node.start().finally(() => vi.unstubAllEnvs());
  node.ready.demo = demo;
}

test('a rule shows its effect before it is saved, and owners see it on the folder', async () => {
  const [ann, bob] = site.accounts;
  for (const { address } of [ann, ann, bob]) await site.send({ to: address, subject: 'Old news' });
  await site.received(bob, 'Old news');
  await letDaysPass(10n);
  const path = `/domains/${site.domain}/retention`;
  const trash = { folder: 'trash', subfolders: true, days: 30 };
  await site.api('PUT', `/customers/${site.domain}/retention`, { rules: [trash] });

  const page = await site.signIn('administrator', path);
  await press(page, 'Add rule');
  await page.getByLabel('Folder', { exact: true }).selectOption('Inbox');
  await page.getByLabel('Days until deletion').fill('20');
  await screenshot(page, 'retention-form');
  await press(page, 'Show the effect');
  await page.getByText('No message is old enough').waitFor();
  await press(page, 'Back');
  await page.getByLabel('Days until deletion').fill('7');
  await press(page, 'Show the effect');
  await page.getByText(/3.? messages .* in .?2.? accounts will be deleted/).waitFor();
  await axe(page);
  await screenshot(page, 'retention-preview');
  expect(await site.api('GET', path)).toMatchObject({ rules: [] });
  await press(page, 'Save and delete');
  await page.getByRole('row', { name: /Inbox.*After .?7.? days/ }).waitFor();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await axe(page);
  await screenshot(page, 'retention-rules');

  for (const phone of [false, true]) {
    const mail = await site.signIn(ann, '/webmail', { phone });
    await mail.getByText(/deleted .?7.? days after they arrive in this folder/).waitFor();
    await axe(mail);
    expect(await overflow(mail)).toBe(0);
    await screenshot(mail, `retention-folder${phone ? '-phone' : ''}`);
  }

  await press(page, 'Actions for Inbox');
  await page.getByRole('menuitem', { name: 'Remove' }).click();
  await page.getByText('No message is old enough').waitFor();
  await press(page, 'Save');
  await page.getByText('No rules').waitFor();
  expect(await site.api('GET', path)).toMatchObject({ rules: [] });
});
