// How the reader presents winmail.dat, signed and encrypted mail, and bounces.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type View } from './harness';
import { append, message, newUser, openMail, openMessage } from './webmail';

const site = useSite();

const longs = (...values: number[]) => Buffer.from(new Uint32Array(values).buffer);

/** A TNEF stream with these MAPI properties, and perhaps an attached item. */
function tnef(properties: Record<number, string | Date>, attached?: Buffer) {
  const attribute = (id: number, data: Buffer) => [
    Buffer.of(1),
    longs(0x60000 + id, data.length),
    data,
    Buffer.alloc(2),
  ];
  const list = Object.entries(properties).map(([id, value]) => {
    const tag = Number(id) << 16;
    if (typeof value === 'string')
      return [
        longs(tag + 0x1e, 1, value.length),
        Buffer.from(value, 'latin1'),
        Buffer.alloc(-value.length & 3),
      ];
    const ticks = BigInt(value.getTime() - Date.UTC(1601, 0)) * 10_000n;
    return [longs(tag + 0x40), Buffer.from(new BigUint64Array([ticks]).buffer)];
  });
  return Buffer.concat([
    Buffer.of(0x78, 0x9f, 0x3e, 0x22, 1, 0),
    ...attribute(0x9003, Buffer.concat([longs(list.length), ...list.flat()])),
    ...(attached ? [...attribute(0x9002, Buffer.alloc(14)), ...attribute(0x800f, attached)] : []),
  ]);
}

const multipart = (subject: string, kind: string, parts: Record<string, string>) =>
  [
    `From: Mail System <system@example.net>\nSubject: ${subject}\nContent-Type: multipart/${kind}; boundary=b\n`,
    ...Object.entries(parts).map(([type, text]) => `--b\nContent-Type: ${type}\n\n${text}`),
    '--b--\n',
  ]
    .join('\n')
    .replaceAll('\n', '\r\n');

const VIEWS: [string, View][] = [
  ['desktop', {}],
  ['phone', { phone: true, dark: true, language: 'fr' }],
];

test.each(VIEWS)(
  'an Outlook meeting has its card, its text and its attached task (%s)',
  async (name, view) => {
    const login = await newUser(site);
    const task = tnef({
      0x1a: 'IPM.Task',
      0x37: 'Book a room',
      0x42: 'Bo Roe',
      0x1000: 'Ten seats',
    });
    const meeting = {
      0x1a: 'IPM.Schedule.Meeting.Request',
      0x60: new Date('2031-03-03T12:00Z'),
      0x61: new Date('2031-03-03T13:00Z'),
      0x1009: '\0\0\0\0\0\0\0\0MELA\0\0\0\0{\\rtf1 Bring the {\\b figures}.\\par Ann}',
    };
    const attachments = [{ filename: 'winmail.dat', content: tnef(meeting, task) }];
    await append(site, login, [
      message({ subject: 'Budget', to: login.address, text: ' ', attachments }),
    ]);
    const page = await openMail(site, login, '/webmail', view);
    const opened = await openMessage(page, 'Budget');
    await opened.locator('.invitation').getByText(/2031/).waitFor();
    await opened.frameLocator('iframe').getByText('Bring the figures.').waitFor();
    await opened.getByRole('button', { name: 'Book a room.eml', exact: true }).click();
    for (const text of ['Bo Roe', 'Ten seats', /Outlook task|tâche Outlook/])
      await opened.locator('.wm-attached').getByText(text).waitFor();
    await axe(page);
    await screenshot(page, `mail-unwrap-outlook-${name}`);
  },
);

test.each(VIEWS)('bounces, signatures and encryption are explained (%s)', async (name, view) => {
  const login = await newUser(site);
  await append(site, login, [
    multipart('Undeliverable', 'report', {
      'text/html': '<p>Diagnostic information for administrators</p>',
      'message/delivery-status':
        'Reporting-MTA: dns;example.net\n\nFinal-Recipient: rfc822;bo@example.net\nAction: failed\nStatus: 5.1.10\nDiagnostic-Code: smtp;550 5.1.10 RESOLVER.ADR.RecipientNotFound;\n Recipient not found by SMTP address lookup\n',
      'message/rfc822': 'Subject: Lunch\n\nAt noon?',
    }),
    multipart('Contract', 'signed', {
      'text/plain': 'Agreed.',
      'application/pkcs7-signature; name=smime.p7s': 'x',
    }),
    multipart('Secret', 'encrypted', {
      'application/pgp-encrypted': 'Version: 1',
      'application/octet-stream': 'x',
    }),
  ]);
  const page = await openMail(site, login, '/webmail', view);
  const check = async (subject: string, text: RegExp, files: string[]) => {
    await page.goto('/webmail');
    const opened = await openMessage(page, subject);
    await opened.getByText(text).waitFor();
    expect(await opened.locator('.wm-attachment bdi').allTextContents()).toEqual(files);
    await axe(page);
    await screenshot(page, `mail-unwrap-${subject.toLowerCase()}-${name}`);
    return opened;
  };
  await check('Contract', /not verified|pas été vérifiée/, []);
  await check('Secret', /is encrypted|est chiffré/, []);
  const bounce = await check('Undeliverable', /does not exist|n’existe pas/, ['Lunch.eml']);
  await bounce.getByText(/(Not delivered to|Non remis à) .?bo@example.net/).waitFor();
  await bounce.locator('.wm-report-text summary').click();
  await bounce.frameLocator('iframe').getByText('for administrators').waitFor();
  await expect
    .poll(async () => (await bounce.locator('iframe').boundingBox())?.height)
    .toBeGreaterThan(15);
});
