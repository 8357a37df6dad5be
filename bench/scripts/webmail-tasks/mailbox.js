// Generates the mailbox that both servers get. Message 0 is the newest, and all depends on its number.

import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const NEWEST_SECONDS = Date.UTC(2026, 5, 1) / 1000;
const INTERVAL_SECONDS = 600;
const UNREAD = 200;
const VOCABULARY = 20_000;
const SYLLABLES = [...'bdfgklmnprstvz'].flatMap((one) => [...'aeiou'].map((vowel) => one + vowel));

/** Each word that is searched for occurs in one of this many messages. */
export const TOPICS = 250;

/** Spells a number. Words of equal length do not contain each other. */
function spell(number, length) {
  const syllable = (_, place) => Math.floor(number / SYLLABLES.length ** place) % SYLLABLES.length;
  return Array.from({ length }, syllable)
    .map((index) => SYLLABLES[index])
    .join('');
}

const WORDS = Array.from({ length: VOCABULARY }, (_, rank) => spell(rank, rank < 500 ? 2 : 3));

export const subjectWord = (n) => `qu${spell(n % TOPICS, 2)}x`;
export const bodyWord = (n) => `wy${spell(n % TOPICS, 2)}x`;
/** The beginning of the subject. */
export const title = (n) => `Note ${n}.`;
/** The end of the body, which no preview reaches. */
export const ending = (n) => `End of message ${n}.`;
/** Every tenth message is answered by the one after it, and so has no row among conversations. */
const isAnswered = (n) => n % 10 === 9;
export const standsAlone = (n) => !isAnswered(n) && !isAnswered(n + 1);
export const isHtml = (n) => n % 3 === 1;

function message(n, seconds) {
  let state = n + 1;
  const random = () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
  // The frequency of a word falls with its rank, as in a language.
  const word = () => WORDS[Math.floor(VOCABULARY ** random()) - 1];
  const line = () => Array.from({ length: 10 }, word).join(' ');
  const lines = [...Array.from({ length: 10 + (n % 40) }, line), bodyWord(n), ending(n)];
  const isReply = isAnswered(n + 1);
  const topic = isReply ? n + 1 : n;
  const html = (text) => `<p style="color: #333">${text}</p>`;
  return [
    `From: Sender ${n % 997} <sender${n % 997}@example.net>`,
    'To: reader@example.org',
    `Subject: ${isReply ? 'Re: ' : ''}${title(topic)} ${subjectWord(topic)}`,
    `Date: ${new Date(seconds * 1000).toUTCString().replace('GMT', '+0000')}`,
    `Message-ID: <${n}@example.net>`,
    ...(isReply ? [`In-Reply-To: <${topic}@example.net>`] : []),
    'MIME-Version: 1.0',
    `Content-Type: text/${isHtml(n) ? 'html' : 'plain'}; charset=utf-8`,
    '',
    ...(isHtml(n) ? lines.map(html) : lines),
    '',
  ].join('\r\n');
}

/** Writes a Maildir, and returns the total size of its messages in bytes. */
export function writeMaildir(folder, count) {
  for (const name of ['cur', 'new', 'tmp']) mkdirSync(join(folder, name), { recursive: true });
  let bytes = 0;
  for (let n = count - 1; n >= 0; n--) {
    const seconds = NEWEST_SECONDS - n * INTERVAL_SECONDS;
    const text = message(n, seconds);
    const name = `${seconds}.M1.bench,S=${text.length},W=${text.length}:2,${n < UNREAD ? '' : 'S'}`;
    writeFileSync(join(folder, 'cur', name), text);
    utimesSync(join(folder, 'cur', name), seconds, seconds);
    bytes += text.length;
  }
  return bytes;
}
