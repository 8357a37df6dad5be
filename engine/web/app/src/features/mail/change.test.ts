import { expect, test, vi } from 'vitest';
import { jmap } from '@/jmap';
import { BATCH } from './cache';
import { change } from './change';

vi.mock('@/jmap', async () => ({
  ...(await import('@/jmap/client')),
  jmap: vi.fn(() => Promise.resolve({ notUpdated: { e0: { type: 'overQuota' } } })),
  mailboxes: { get: () => ({}), set: vi.fn() },
  reloadMailboxes: () => Promise.resolve(),
}));

test('no batch is sent after a refusal, and the changes before it can be undone', async () => {
  const ids = Array.from({ length: 3 * BATCH }, (_, index) => `e${index}`);
  const [assumed, onPartial] = [{ keywords: {}, mailboxIds: {} }, vi.fn()];
  const done = change(ids, () => ({ 'keywords/$seen': true }), { assumed, onPartial });
  await expect(done).rejects.toMatchObject({ type: 'overQuota' });
  expect(onPartial).toHaveBeenCalledExactlyOnceWith(BATCH - 1, expect.any(Function));
  expect(jmap).toHaveBeenCalledTimes(1);
});
