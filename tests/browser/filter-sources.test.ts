// Rejection in a filter policy, and the state of signed updates and of feeds.

import { expect, test } from 'vitest';
import { axe, overflow, screenshot, useSite } from './harness';

const FEED = 'http://127.0.0.1:1/feed';
const filter = {
  update_url: 'http://127.0.0.1:1/update.toml',
  update_keys: [`RWQ${'A'.repeat(53)}`],
  publish_feed: true,
  feeds: [{ url: FEED, key: 'ab'.repeat(32) }],
};
const site = useSite({ settings: { filter } });

test('an administrator enables rejection', async () => {
  const path = `/domains/${site.domain}/filter`;
  const page = await site.signIn('administrator', path);
  await page.getByLabel('Reject forged mail').selectOption('on');
  await page.getByLabel('Score for rejection').fill('15');
  await page.getByRole('button', { name: 'Save', exact: true }).click();
  await expect
    .poll(() => site.api('GET', path), { timeout: 20_000 })
    .toMatchObject({ reject_dmarc: true, reject_threshold: 15 });
  await screenshot(page, 'filter-rejection');
});

test('the operator sees a failed update, a failed feed and the key of the own feed', async () => {
  await expect
    .poll(async () => JSON.stringify(await site.api('GET', '/filter/status')), { timeout: 20_000 })
    .toMatch(/cannot download[^]*cannot download/);
  for (const language of ['en', 'fr'] as const) {
    const options = { language, phone: language === 'fr' };
    const page = await site.signIn('operator', '/operator/filter?tab=sources', options);
    await page.getByText('cannot download').first().waitFor();
    await page
      .getByText(/ 2\d{3}, \d\d:/)
      .first()
      .waitFor();
    await page.getByText(new RegExp(`(feed|flux) ${FEED}`)).waitFor();
    await page.getByText(/^[0-9a-f]{64}$/).waitFor();
    await axe(page);
    expect(await overflow(page)).toBe(0);
    await screenshot(page, `filter-sources-${language}`);
  }
});
