import { expect, test, vi } from 'vitest';
import source from './worker.js?raw';

const NEW_MAIL = { newMail: [{ id: 'M7', sender: 'Ann', subject: 'Lunch' }] };

const tab = (path: string, focused = false) => ({
  url: `https://mail.example.org${path}`,
  focused,
  focus: vi.fn(),
  postMessage: vi.fn(),
});

/** Runs the worker in a browser that has these windows. */
function start(windows: ReturnType<typeof tab>[], endpoint = 'https://push.example.net/1') {
  const listeners = new Map<string, (event: object) => void>();
  const [showNotification, openWindow] = [vi.fn(), vi.fn()];
  const self = {
    addEventListener: (type: string, listener: () => void) => listeners.set(type, listener),
    registration: {
      showNotification,
      pushManager: { getSubscription: async () => ({ endpoint }) },
    },
    clients: { matchAll: async () => windows, openWindow },
  };
  new Function('self', 'RELEASE', source)(self, { id: 'a', assets: [] });
  const fire = (type: string, event: object) =>
    new Promise((waitUntil) => listeners.get(type)?.({ ...event, waitUntil }));
  return {
    showNotification,
    openWindow,
    push: (message: object) => fire('push', { data: { json: () => message } }),
    click: () => fire('notificationclick', { notification: { data: { email: 'M7' }, close() {} } }),
  };
}

test.each([
  ['no window', [], undefined, 1],
  ['the webmail in the background', [tab('/webmail')], undefined, 1],
  ['another screen in front', [tab('/domains', true)], undefined, 1],
  ['the webmail in front', [tab('/webmail?q=a', true)], undefined, 0],
  ['the webmail in front of Safari', [tab('/webmail', true)], 'https://web.push.apple.com/1', 1],
])('new mail is announced or not with %s', async (_, windows, endpoint, count) => {
  const worker = start(windows, endpoint);
  await worker.push(NEW_MAIL);
  expect(worker.showNotification).toHaveBeenCalledTimes(count);
});

test('a click opens the message, and reloads no open webmail', async () => {
  const closed = start([tab('/domains')]);
  await closed.click();
  expect(closed.openWindow).toHaveBeenCalledWith('/webmail?email=M7');
  const webmail = tab('/webmail');
  const open = start([webmail]);
  await open.click();
  expect(webmail.postMessage).toHaveBeenCalledWith({ open: '/webmail?email=M7' });
  expect([webmail.focus.mock.calls.length, open.openWindow.mock.calls.length]).toEqual([1, 0]);
});
