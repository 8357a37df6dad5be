#!/usr/bin/env bash
# With its fake clock, Playwright 1.64.1 makes Chromium report a blocked script in a sandboxed frame
# that has no script, such as the frame in which a webmail shows HTML mail. The report comes late.
#
# Expected: the sandbox blocks the clock's script while the frame loads, and reports it then.
# Seen:     "Blocked script execution in ..." about 100 ms after the frame has loaded, with
#           `clock.install` and also with `clock.setFixedTime`. Without the clock there is no report.
#           A test that checks the console therefore passes or fails with the speed of the machine.
#
# Needs Node 20 with npm, and Debian's chromium-headless-shell (seen with 156.0.8078.159).
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
npm install --silent --ignore-scripts --prefix . playwright-core@1.64.1
CHROMIUM=${CHROMIUM:-$(command -v chromium-headless-shell)} timeout 120 node --input-type=module - <<'SCRIPT'
import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { chromium } from 'playwright-core';

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM });
const clocks = {
  none: () => {},
  install: (clock) => clock.install(),
  setFixedTime: (clock) => clock.setFixedTime('2030-01-01'),
};
for (const [name, start] of Object.entries(clocks)) {
  const page = await browser.newPage();
  const seen = [];
  page.on('console', (message) => seen.push(message.text().split(' in ')[0]));
  await page.route('**/*', (route) => route.fulfill({ contentType: 'text/html', body: '<p>Text' }));
  await start(page.clock);
  await page.goto('http://localhost/');
  await page.evaluate(() => {
    const frame = document.createElement('iframe');
    Object.assign(frame, { sandbox: 'allow-same-origin', src: '/frame', onload: () => console.log('loaded') });
    document.body.append(frame);
  });
  await sleep(3000);
  console.log(name, seen);
  assert.deepEqual(seen, name === 'none' ? ['loaded'] : ['loaded', 'Blocked script execution']);
}
await browser.close();
SCRIPT
