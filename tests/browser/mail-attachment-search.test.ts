// A search finds the text of a PDF that Chromium has printed, and the result names the file.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type View } from './harness';
import { append, callJmap, message, newUser, openMail, row } from './webmail';

const site = useSite();

const INVOICE = `<h1 style="letter-spacing: 0.3em">FACTURE</h1>
  <p style="font-family: serif">Numéro FA-2027-0042, pour l’affichage officiel de votre œuvre</p>
  <table><tr><td>Total</td><td>1 234,50 €</td></tr></table>`;
const VIEWS: [string, View][] = [
  ['desktop', {}],
  ['phone', { phone: true, dark: true, language: 'fr' }],
];

test.each(VIEWS)('a result names the file that matched: %s', async (name, view) => {
  const user = await newUser(site);
  const page = await openMail(site, user, '/webmail', view);
  const printer = await page.context().newPage();
  await printer.setContent(INVOICE);
  const attachments = [{ filename: 'facture-janvier.pdf', content: await printer.pdf() }];
  await printer.close();
  await append(site, user, [
    await message({ subject: 'Votre commande', text: 'Voir le fichier.', attachments }),
    await message({ subject: 'Relance', text: 'Avez-vous reçu FA-2027-0042 ?' }),
  ]);
  const body = `facture "l'affichage officiel de votre oeuvre" "total 1 234,50"`;
  const query = () => callJmap<{ ids: string[] }>(page, 'Email/query', { filter: { body } });
  await expect.poll(async () => (await query()).ids, { timeout: 30_000 }).toHaveLength(1);

  await page.goto(new URL('/webmail?q=FA-2027-0042', page.url()).href);
  const result = row(page, 'Votre commande');
  await result.getByText('facture-janvier.pdf').waitFor();
  expect(await result.locator('mark').allTextContents()).toEqual(['FA-2027-0042']);
  expect(await row(page, 'Relance').locator('.wm-matched-file').count()).toBe(0);
  await axe(page);
  await screenshot(page, `mail-attachment-search-${name}`);
});
