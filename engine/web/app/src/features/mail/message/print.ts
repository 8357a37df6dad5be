// The print view, which replaces the whole application on paper.
//
// It is built when the browser announces a printout, so the browser's own command gets it too. The
// browser does not wait, so the view is a copy of the open messages and loads nothing.

import { translate } from '@/i18n';
import { copyFrame, paint } from './paper';
import './print.css';

/** The ID of the email that is printed without the rest of its conversation. */
let chosen: string | undefined;

export function printMessage(id: string) {
  chosen = id;
  // The menu closes first.
  setTimeout(print);
}

function note(text: string) {
  return Object.assign(document.createElement('p'), { className: 'omitted', textContent: text });
}

/** Whether some of the text, or one of its images, has not arrived. */
function isLoading(message: Element) {
  const images = [
    ...message.querySelectorAll<HTMLImageElement>('.wm-body img'),
    ...[...message.querySelectorAll('iframe')].flatMap(({ contentDocument }) => [
      ...(contentDocument?.images ?? []),
    ]),
  ];
  return message.querySelector('[aria-busy=true]') || images.some(({ complete }) => !complete);
}

function appendMessage(view: HTMLElement, message: Element) {
  const copy = message.cloneNode(true) as HTMLElement;
  const hosts = Array.from(copy.querySelectorAll('iframe'), (frame) => {
    const host = document.createElement('div');
    frame.replaceWith(host);
    return host;
  });
  const images = message.querySelectorAll('img');
  copy.querySelectorAll('img').forEach((image, index) => image.replaceWith(paint(images[index])));
  copy.querySelectorAll('details').forEach((details) => (details.open = true));
  if (isLoading(message)) copy.append(note(translate('wm-print-loading')));
  view.append(copy);
  message.querySelectorAll('iframe').forEach((frame, index) => {
    const inner = frame.contentDocument?.defaultView;
    if (inner) copyFrame(inner, hosts[index]);
  });
}

function removeView() {
  document.querySelectorAll('.wm-print, #wm-print-title').forEach((element) => element.remove());
}

function buildView(conversation: Element, count: number) {
  removeView();
  const view = document.body.appendChild(document.createElement('div'));
  view.className = 'wm-print';
  const all = [...conversation.querySelectorAll('.wm-message.open')];
  // On paper, a draft among the messages would look as if it had been sent.
  const open = all.filter((one) => all.length === 1 || !one.closest('[data-draft]'));
  const only = all.find(({ id }) => id === `wm-message-${chosen}`);
  const textContent = conversation.querySelector('.wm-subject-line h2')?.textContent;
  view.append(Object.assign(document.createElement('h2'), { textContent, dir: 'auto' }));
  // The first title names the PDF file, and heads each page.
  const title = document.createElement('title');
  document.head.prepend(Object.assign(title, { textContent, id: 'wm-print-title' }));
  if (!only && count > open.length)
    view.append(note(translate('wm-print-folded', { count: count - open.length })));
  for (const message of only ? [only] : open) appendMessage(view, message);
}

/**
 * Makes a conversation the subject of printouts. `count` is the number of its messages without the
 * drafts. Returns what ends this.
 */
export function offerPrinting(conversation: Element, count: number) {
  const before = () => buildView(conversation, count);
  const after = () => {
    chosen = undefined;
    removeView();
  };
  addEventListener('beforeprint', before);
  addEventListener('afterprint', after);
  return () => {
    removeEventListener('beforeprint', before);
    removeEventListener('afterprint', after);
    removeView();
  };
}
