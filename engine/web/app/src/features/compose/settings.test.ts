import { afterEach, expect, test, vi } from 'vitest';

const { jmap, requestOnExit } = vi.hoisted(() => ({ jmap: vi.fn(), requestOnExit: vi.fn() }));
vi.mock('@/jmap', () => ({ jmap, requestOnExit, checked: vi.fn(), onChange: vi.fn() }));

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test('a page that closes sends the changes that the server has not confirmed', async () => {
  const page = new EventTarget();
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  const { saveMailSettingsSoon } = await import('./settings');
  vi.useFakeTimers();
  void saveMailSettingsSoon({ calendarView: 'week' });
  const saved = saveMailSettingsSoon({ closedFolders: ['a'] });

  page.dispatchEvent(new Event('pagehide'));
  const singleton = { calendarView: 'week', closedFolders: ['a'] };
  expect(jmap).not.toHaveBeenCalled();
  expect(requestOnExit).toHaveBeenCalledWith([['MailSettings/set', { update: { singleton } }]]);

  await vi.runAllTimersAsync();
  await saved;
  page.dispatchEvent(new Event('pagehide'));
  expect(requestOnExit).toHaveBeenCalledTimes(1);
});
