// Makes the first state of a draft from a request: its sender, recipients, quote and attachments.

import { translate, type Format } from '@/i18n';
import { fetchBlob, jmap, JmapError, uploadBlob } from '@/jmap';
import type { Address, Email, GetResponse } from '@/jmap';
import { decoded, distinct, formatAddress, isSame, parseMailto } from './addresses';
import { cidUrl, signature, SOURCE_HEADER } from './draft';
import type { Attachment, Draft, Identity } from './draft';
import { receivedFor, withoutBcc } from './headers';
import { cleanHtml, EMPTY_LINE, htmlToText, OPEN_QUOTE, quoteLine, textToHtml } from './html';
import { randomId } from './local';
import type { ComposeRequest, Source } from './requests';

const LIST_POST = 'header:List-Post:asURLs';
const ORIGINAL_TO = 'header:X-Original-To:asAddresses';
const DELIVERED_TO = 'header:Delivered-To:asAddresses';
const RECEIVED = 'header:Received:all';
const PRIVATE = ['header:Bcc', 'header:Resent-Bcc', SOURCE_HEADER] as const;
const PROPERTIES = [
  ...['blobId', 'keywords', 'size', 'receivedAt', 'messageId', 'inReplyTo', 'references', 'from'],
  ...['to', 'cc', 'bcc', 'replyTo', 'subject', 'sentAt', 'bodyValues', 'textBody', 'htmlBody'],
  ...['attachments', LIST_POST, ORIGINAL_TO, DELIVERED_TO, RECEIVED, SOURCE_HEADER],
];
/** `References` keeps its first ID and this many of the last (RFC 5537 §3.4.4). */
const REFERENCES_MAX = 20;
const NAME_MAX = 200;

type Original = Email & {
  [LIST_POST]: string[] | null;
  [ORIGINAL_TO]: Address[] | null;
  [DELIVERED_TO]: Address[] | null;
  [RECEIVED]: string[];
} & Record<(typeof PRIVATE)[number], string | null>;

export interface Surroundings {
  view: Window;
  identities: Identity[];
  composeHtml: boolean;
  format: Format;
}

async function read(ids: string[], args: object) {
  const { list, notFound } = await jmap<GetResponse<Original>>('Email/get', { ids, ...args });
  if (notFound.length > 0) throw new JmapError({ type: 'notFound' });
  return list;
}

const nameOf = (text: string) => [...text.replace(/\p{Cc}/gu, ' ')].slice(-NAME_MAX).join('');
/** Leaves out the IDs that a header of ours could not hold. */
const wellFormed = (ids: string[] | null) =>
  (ids ?? []).filter((id) => /^[!-;=?-~]{1,250}$/.test(id));

function blank({ view, identities, composeHtml }: Surroundings, identity = identities[0]): Draft {
  if (!identity) throw new Error(translate('compose-no-identity'));
  const closing = signature(view, identity, composeHtml);
  const domain = URL.parse(`http://${identity.email.split('@').at(-1)}`)?.hostname ?? 'localhost';
  return {
    messageId: `${randomId()}@${domain}`,
    identityId: identity.id,
    from: { name: identity.name || null, email: identity.email },
    replyTo: identity.replyTo ?? [],
    ...{ to: [], cc: [], bcc: identity.bcc ?? [], typed: { to: '', cc: '', bcc: '' } },
    ...{ subject: '', attachments: [], inReplyTo: [], references: [] },
    isHtml: composeHtml,
    body: composeHtml
      ? EMPTY_LINE + (closing && EMPTY_LINE + closing)
      : closing && `\n\n${closing}`,
  };
}

/** The identity of the first address that has one. Of several, the one with its name is preferred. */
function identityFor(identities: Identity[], addresses: (Address[] | null)[]) {
  for (const address of addresses.flatMap((list) => list ?? [])) {
    const untagged = { email: address.email.replace(/\+[^@]*@/, '@') };
    const exact = identities.filter((one) => isSame(one, address));
    const found =
      exact.find(({ name }) => name === address.name) ??
      exact[0] ??
      identities.find((one) => isSame(one, untagged));
    if (found) return found;
  }
  return undefined;
}

/** The body of an email in one form, with its other parts. Those that the HTML shows have a `cid`. */
function contentOf(view: Window, email: Email, isHtml: boolean) {
  const texts = (isHtml ? email.htmlBody : email.textBody).flatMap(({ partId, type }) => {
    const value = email.bodyValues[partId]?.value;
    if (value === undefined) return [];
    if (type !== 'text/html') return isHtml ? textToHtml(value.trimEnd()) : value;
    return isHtml ? cleanHtml(view, value) : htmlToText(view, cleanHtml(view, value));
  });
  const media = email.htmlBody.filter(({ type }) => !type.startsWith('text/'));
  const parts = new Map([...media, ...email.attachments].map((part) => [part.partId, part]));
  const cids = new Map<string, string>();
  let body = texts.join(isHtml ? '' : '\n');
  if (isHtml) {
    // An ID that a header of ours could not hold is replaced.
    body = body.replace(/ src="cid:([^"]*)"/gi, (_, text: string) => {
      const cid = decoded(text.replaceAll('&amp;', '&'));
      if (!cids.has(cid)) cids.set(cid, wellFormed([cid])[0] ?? `${randomId()}@image`);
      return ` src="${cidUrl(cids.get(cid) ?? cid)}"`;
    });
  }
  const attachments = [...parts.values()].map(
    ({ blobId, name, type, size, charset, cid }): Attachment => ({
      ...{ key: randomId(), blobId, size, cid: cid ? cids.get(cid) : undefined },
      name: nameOf(name || translate('compose-unnamed')),
      type: /^(?!multipart)[\w.+-]+\/[\w.+-]+$/.test(type) ? type : 'application/octet-stream',
      charset: type.startsWith('text/') && /^[\w.-]+$/.test(charset ?? '') ? charset : null,
    }),
  );
  return { body, attachments };
}

/** Whom a reply goes to. A reply to one's own message goes to that message's recipients. */
export function replyRecipients(
  email: Pick<Original, 'from' | 'to' | 'cc' | 'replyTo' | typeof LIST_POST>,
  mode: string,
  own: { email: string }[],
) {
  const [from, to, cc] = [email.from ?? [], email.to ?? [], email.cc ?? []];
  const list = email[LIST_POST]?.find((url) => /^mailto:/i.test(url));
  if (mode === 'reply-list' && list) return { to: parseMailto(list).to, cc: [] };
  const isOwn = from.length > 0 && distinct(from, own).length === 0;
  const replyTo = email.replyTo?.length ? email.replyTo : from;
  const first = distinct(isOwn && distinct(to, own).length > 0 ? to : replyTo);
  const others = mode === 'reply-all' ? distinct([...to, ...cc], [...own, ...first]) : [];
  return { to: first, cc: others };
}

const prefixed = (prefix: 'Re' | 'Fwd', subject: string | null) => {
  const known = prefix === 'Re' ? /^\s*(re|aw|sv)\s*:/i : /^\s*(fwd?|tr|wg)\s*:/i;
  return known.test(subject ?? '') ? (subject ?? '') : `${prefix}: ${subject ?? ''}`;
};

const sourceOf = (email: Email, keyword: Source['keyword']) =>
  email.keywords[keyword] ? undefined : { id: email.id, keyword };

/** Starts a draft from the address that an email came to, with an introduction and its content. */
function quoting(around: Surroundings, email: Original, introduction: string, isReply: boolean) {
  const envelope = [receivedFor(email[RECEIVED]), email[DELIVERED_TO]];
  const places = [email.from, email[ORIGINAL_TO], email.to, email.cc, ...envelope];
  const draft = blank(around, identityFor(around.identities, places));
  const { body, attachments } = contentOf(around.view, email, draft.isHtml);
  const lines = body.trimEnd().split('\n');
  draft.body += draft.isHtml
    ? `${EMPTY_LINE}${textToHtml(introduction)}${OPEN_QUOTE}${body}</blockquote>${EMPTY_LINE}`
    : `\n\n${introduction}\n${(isReply ? lines.map(quoteLine) : lines).join('\n')}\n`;
  const ids = wellFormed(email.messageId);
  const chain = [...wellFormed(email.references ?? email.inReplyTo), ...ids];
  draft.references = chain.filter((_, at) => at === 0 || at >= chain.length - REFERENCES_MAX);
  draft.inReplyTo = isReply ? ids : [];
  draft.attachments = isReply ? attachments.filter(({ cid }) => cid) : attachments;
  return draft;
}

function reply(around: Surroundings, email: Original, mode: string): Draft {
  const [author, date] = [email.from?.[0], email.sentAt ?? email.receivedAt];
  const introduction = translate('compose-wrote', {
    date: around.format.date(date),
    time: around.format.time(date),
    name: author?.name || author?.email || translate('compose-someone'),
  });
  return {
    ...quoting(around, email, introduction, true),
    ...replyRecipients(email, mode, around.identities),
    subject: prefixed('Re', email.subject),
    source: sourceOf(email, '$answered'),
  };
}

function forward(around: Surroundings, email: Original): Draft {
  const list = (addresses: Address[] | null) => addresses?.map(formatAddress).join(', ');
  const fields = [
    [translate('compose-from'), list(email.from)],
    [translate('compose-to'), list(email.to)],
    [translate('compose-cc'), list(email.cc)],
    [translate('compose-date'), around.format.dateTime(email.sentAt ?? email.receivedAt)],
    [translate('compose-subject'), email.subject],
  ].flatMap(([name, value]) =>
    name && value ? translate('compose-header-line', { name, value }) : [],
  );
  const introduction = [`-------- ${translate('compose-forwarded')} --------`, ...fields, ''];
  return {
    ...quoting(around, email, introduction.join('\n'), false),
    subject: prefixed('Fwd', email.subject),
    source: sourceOf(email, '$forwarded'),
  };
}

/** A draft with the content of an email. With `isSaved`, it continues that email. */
function copy(around: Surroundings, email: Original, isSaved: boolean): Draft {
  const identity = identityFor(around.identities, [email.from]);
  const isHtml = email.htmlBody.some(({ type }) => type === 'text/html');
  const draft = {
    ...blank(around, identity),
    ...contentOf(around.view, email, isHtml),
    ...{ to: email.to ?? [], cc: email.cc ?? [], bcc: email.bcc ?? [] },
    ...{ subject: email.subject ?? '', isHtml },
  };
  if (!isSaved) return draft;
  const [keyword, id] = email[SOURCE_HEADER]?.split(' ') ?? [];
  return {
    ...draft,
    messageId: wellFormed(email.messageId)[0] ?? draft.messageId,
    replyTo: email.replyTo ?? [],
    inReplyTo: wellFormed(email.inReplyTo),
    references: wellFormed(email.references),
    source:
      id && (keyword === '$answered' || keyword === '$forwarded') ? { id, keyword } : undefined,
  };
}

/** Attaches an email. The copy in Sent names its Bcc recipients, so it is attached without them. */
async function asAttachment(email: Original): Promise<Attachment> {
  const { blobId, size } = PRIVATE.some((field) => email[field] !== null)
    ? await uploadBlob(withoutBcc(await (await fetchBlob(email)).arrayBuffer()))
    : email;
  const title = (email.subject || translate('compose-unnamed')).replace(/[/\\]/g, '-');
  return { key: randomId(), blobId, size, name: nameOf(`${title}.eml`), type: 'message/rfc822' };
}

async function forwardAttached(around: Surroundings, ids: string[]): Promise<Draft> {
  const properties = ['blobId', 'size', 'subject', 'keywords', ...PRIVATE];
  const emails = await read(ids, { properties });
  const attachments: Attachment[] = [];
  for (const email of emails) attachments.push(await asAttachment(email));
  if (emails.length !== 1) return { ...blank(around), attachments };
  const [subject, source] = [prefixed('Fwd', emails[0].subject), sourceOf(emails[0], '$forwarded')];
  return { ...blank(around), attachments, subject, source };
}

export async function prepare(request: ComposeRequest, around: Surroundings): Promise<Draft> {
  if (request.mode === 'new') {
    const to = (request.to ?? []).map(({ name, email }) => ({ name: name || null, email }));
    return { ...blank(around), to, subject: request.subject ?? '' };
  }
  if (request.mode === 'mailto') {
    const [draft, { body, bcc, ...fields }] = [blank(around), parseMailto(request.url)];
    const text = body && draft.isHtml ? textToHtml(body) : body;
    return { ...draft, ...fields, bcc: distinct([...bcc, ...draft.bcc]), body: text + draft.body };
  }
  if (request.mode === 'forward-attached') return forwardAttached(around, request.emailIds);
  const bodies = { properties: PROPERTIES, fetchTextBodyValues: true, fetchHTMLBodyValues: true };
  const [email] = await read([request.emailId], bodies);
  if (request.mode === 'forward') return forward(around, email);
  if (request.mode === 'edit-as-new') return copy(around, email, false);
  if (request.mode !== 'draft') return reply(around, email, request.mode);
  const draft = copy(around, email, true);
  return { ...draft, source: request.source ?? draft.source };
}
