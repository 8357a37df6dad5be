// JMAP with the client library jmap-jam. This file needs Node, but no browser.

import { JamClient } from 'jmap-jam';
import { rmSync } from 'node:fs';
import { afterAll, expect, test } from 'vitest';
import { startNodes, type Login, type Node } from './server';

const nodes: Node[] = [];
afterAll(async () => {
  for (const node of nodes) {
    await node.kill();
    rmSync(node.folder, { recursive: true });
  }
});

async function connect({ username }: Login) {
  const token = { name: 'jam', account: username, areas: ['jmap'] };
  const { secret } = await nodes[0].api<{ secret: string }>('POST', '/api-tokens', token);
  const sessionUrl = `http://127.0.0.1:${nodes[0].port('http')}/.well-known/jmap`;
  const jam = new JamClient({ sessionUrl, bearerToken: secret });
  return { jam, accountId: await jam.getPrimaryAccount() };
}

test('jmap-jam sends a message with an attachment, and reads it', async () => {
  await startNodes(nodes, { accounts: 2 });
  const [ann, bob] = nodes[0].ready.demo.accounts;
  const { jam, accountId } = await connect(ann);
  const [mailboxes] = await jam.api.Mailbox.get({ accountId });
  const role = (name: string) => mailboxes.list.find((one) => one.role === name)?.id ?? '';
  const [identities] = await jam.api.Identity.get({ accountId });
  const { blobId } = await jam.uploadBlob(accountId, 'a;b\n1;2\n');
  const draft = {
    mailboxIds: { [role('drafts')]: true },
    from: [{ email: ann.address }],
    to: [{ email: bob.address }],
    subject: 'Figures',
    bodyValues: { 1: { value: '<p>See the <b>table</b>.</p>' } },
    htmlBody: [{ partId: '1', type: 'text/html' }],
    attachments: [{ blobId, type: 'text/csv', name: 'a b.csv' }],
  };
  // The types of the library demand properties that only the server sets.
  const [made] = await jam.api.Email.set({ accountId, create: { draft: draft as never } });
  const send = { emailId: made.created?.draft?.id, identityId: identities.list[0].id };
  await jam.api.EmailSubmission.set({
    accountId,
    create: { send: send as never },
    onSuccessUpdateEmail: { '#send': { mailboxIds: { [role('sent')]: true } } as never },
  });
  const [sent] = await jam.api.Email.query({ accountId, filter: { inMailbox: role('sent') } });
  expect(sent.ids).toEqual([send.emailId]);

  const reader = await connect(bob);
  const [{ emails }] = await reader.jam.requestMany((calls) => {
    const found = calls.Email.query({
      accountId: reader.accountId,
      filter: { subject: 'figures' },
    });
    const emails = calls.Email.get({ accountId: reader.accountId, ids: found.$ref('/ids') });
    return { found, emails };
  });
  expect(emails.list).toMatchObject([{ subject: 'Figures', preview: 'See the table.' }]);
  const download = await reader.jam.downloadBlob({
    accountId: reader.accountId,
    blobId: emails.list[0].attachments[0].blobId ?? '',
    mimeType: 'text/csv',
    fileName: 'a b.csv',
  });
  expect(await download.text()).toBe('a;b\n1;2\n');
});
