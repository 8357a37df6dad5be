// Makes the first state of a draft from a request: its sender, recipients, quote and attachments.

import { FORWARD_PREFIX } from '@/features/mail/message/text';
import { translate, type Format } from '@/i18n';
import {
  accountOf,
  fetchBlob,
  getMailboxes,
  jmap,
  JmapError,
  qualifiedId,
  uploadBlob,
} from '@/jmap';
import type { Address, Email, GetResponse } from '@/jmap';
import { randomId } from '@/random';
import { distinct, formatAddress, isValid, parseMailto } from './addresses';
import { FOLLOWUP_TO, identityFor, LIST_POST, replyRecipients } from './addressing';
import { BODY_ARGUMENTS, contentOf, nameOf, wellFormed } from './content';
import { QUOTED_HEADER, RECEIPT_TO, signature, SOURCE_HEADER } from './draft';
import type { Attachment, Draft, Identity } from './draft';
import { keptFields, receivedFor, withoutBcc } from './headers';
import { EMPTY_LINE, OPEN_QUOTE, quoteLine, textToHtml } from './html';
import { newMessageId } from './messageIds';
import type { ComposeRequest, Source } from './requests';

const ORIGINAL_TO = 'header:X-Original-To:asAddresses';
const DELIVERED_TO = 'header:Delivered-To:asAddresses';
const RECEIVED = 'header:Received:all';
const PRIVATE = ['header:Bcc', 'header:Resent-Bcc', SOURCE_HEADER] as const;
const PROPERTIES = [
  ...['blobId', 'keywords', 'size', 'receivedAt', 'messageId', 'inReplyTo', 'references', 'from'],
  ...['to', 'cc', 'bcc', 'replyTo', 'subject', 'sentAt', 'bodyValues', 'htmlBody'],
  ...['attachments', LIST_POST, ORIGINAL_TO, DELIVERED_TO, RECEIVED, SOURCE_HEADER],
  ...['threadId', 'mailboxIds', 'headers', FOLLOWUP_TO, RECEIPT_TO, QUOTED_HEADER],
];
/** `References` keeps its first ID and this many of the last (RFC 5537 §3.4.4). */
const REFERENCES_MAX = 20;

type Original = Email & {
  protection?: 'signed' | 'encrypted' | null;
  headers: { name: string; value: string }[];
  [RECEIPT_TO]: Address[] | null;
  [ORIGINAL_TO]: Address[] | null;
  [DELIVERED_TO]: Address[] | null;
  [RECEIVED]: string[];
  [QUOTED_HEADER]: string | null;
} & Record<(typeof PRIVATE)[number], string | null>;

interface Surroundings {
  view: Window;
  /** Those of the account in which the draft is kept. */
  identities: Identity[];
  composeHtml: boolean;
  format: Format;
}

/** What a draft without a quote needs. */
type Basics = Omit<Surroundings, 'format'>;

async function read(ids: string[], args: object) {
  const { list, notFound } = await jmap<GetResponse<Original>>('Email/get', { ids, ...args });
  if (notFound.length > 0) throw new JmapError({ type: 'notFound' });
  return list;
}

function blank({ view, identities, composeHtml }: Basics, identity = identities[0]): Draft {
  if (!identity) throw new Error(translate('compose-no-identity'));
  const closing = signature(view, identity, composeHtml);
  return {
    messageId: newMessageId(identity.email),
    identityId: identity.id,
    from: { name: identity.name || null, email: identity.email },
    replyTo: identity.replyTo ?? [],
    ...{ to: [], cc: [], bcc: identity.bcc ?? [], typed: { to: '', cc: '', bcc: '' } },
    ...{
      subject: '',
      attachments: composeHtml ? identity.images : [],
      inReplyTo: [],
      references: [],
    },
    isHtml: composeHtml,
    body: composeHtml
      ? EMPTY_LINE + (closing && EMPTY_LINE + closing)
      : closing && `\n\n${closing}`,
  };
}

const prefixed = (prefix: 'Re' | 'Fwd', subject: string | null) => {
  const known = prefix === 'Re' ? /^\s*(re|aw|sv)\s*:/i : FORWARD_PREFIX;
  return known.test(subject ?? '') ? (subject ?? '') : `${prefix}: ${subject ?? ''}`;
};

const sourceOf = (email: Email, keyword: Source['keyword']) =>
  email.keywords[keyword] ? undefined : { id: email.id, keyword };

/** Starts a draft from the address that an email came to, with an introduction and its content. */
function quoting(around: Surroundings, email: Original, introduction: string, isReply: boolean) {
  const envelope = [receivedFor(email[RECEIVED]), email[DELIVERED_TO]];
  const places = [email.from, email[ORIGINAL_TO], email.to, email.cc, ...envelope];
  const draft = blank(around, identityFor(around.identities, places));
  const { body, attachments } = contentOf(around.view, email, draft.isHtml, draft.attachments);
  const lines = body.trimEnd().split('\n');
  // The introduction is one element, so that a signature can be put in front of it.
  const heading = textToHtml(introduction);
  draft.body += draft.isHtml
    ? `${EMPTY_LINE}${isReply ? heading : `<div>${heading}</div>`}${OPEN_QUOTE}${body}</blockquote>${EMPTY_LINE}`
    : `\n\n${introduction}\n${(isReply ? lines.map(quoteLine) : lines).join('\n')}\n`;
  const ids = wellFormed(email.messageId);
  const chain = [...wellFormed(email.references ?? email.inReplyTo), ...ids];
  draft.references = chain.filter((_, at) => at === 0 || at >= chain.length - REFERENCES_MAX);
  draft.inReplyTo = isReply ? ids : [];
  const quoted = attachments.filter(({ cid }) => cid || !isReply);
  draft.attachments = [...draft.attachments, ...quoted.map((one) => ({ ...one, isQuoted: true }))];
  return draft;
}

function reply(around: Surroundings, email: Original, mode: string, isInSent: boolean): Draft {
  const [author, date] = [email.from?.[0], email.sentAt ?? email.receivedAt];
  const introduction = translate('compose-wrote', {
    date: around.format.date(date),
    time: around.format.time(date),
    name: author?.name || author?.email || translate('compose-someone'),
  });
  return {
    ...quoting(around, email, introduction, true),
    ...replyRecipients(email, mode, around.identities, isInSent),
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

/** Marks the forwarded files of a saved draft. In a forward that does not name them, all count. */
function markQuoted(email: Original, attachments: Attachment[]) {
  const marks = email[QUOTED_HEADER]?.split(' ');
  const isForward = FORWARD_PREFIX.test(email.subject ?? '');
  return attachments.map((one, at) => ({
    ...one,
    isQuoted: marks?.length === attachments.length ? marks[at] === '1' : isForward,
  }));
}

/** A draft with the content of an email. With `isSaved`, it continues that email. */
function copy(around: Basics, email: Original, isSaved: boolean): Draft {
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
  const [[messageId], from] = [
    wellFormed(email.messageId),
    email.from?.find(isValid) ?? draft.from,
  ];
  // Thunderbird notes the wish for a receipt in a field of its own.
  const notes = email.headers.find(({ name }) => /^x-mozilla-draft-info$/i.test(name))?.value ?? '';
  const noted = /\breceipt=[1-9]/.test(notes) ? [from] : undefined;
  return {
    ...draft,
    from,
    attachments: markQuoted(email, draft.attachments),
    messageId: newMessageId(from.email, messageId ?? email.id),
    origin: { messageId, mailboxId: Object.keys(email.mailboxIds)[0] },
    threadId: email.references || email.inReplyTo ? email.threadId : undefined,
    receiptTo: email[RECEIPT_TO]?.length ? email[RECEIPT_TO] : noted,
    fields: keptFields(email.headers),
    replyTo: email.replyTo ?? [],
    inReplyTo: wellFormed(email.inReplyTo),
    references: wellFormed(email.references),
    source:
      id && (keyword === '$answered' || keyword === '$forwarded')
        ? { id: qualifiedId(accountOf(email.id), id), keyword }
        : undefined,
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
  const attachments = [...blank(around).attachments];
  for (const email of emails) attachments.push({ ...(await asAttachment(email)), isQuoted: true });
  if (emails.length !== 1) return { ...blank(around), attachments };
  const [subject, source] = [prefixed('Fwd', emails[0].subject), sourceOf(emails[0], '$forwarded')];
  return { ...blank(around), attachments, subject, source };
}

/** With `unwrap`, the content is the one that the reader shows. */
async function readOriginal(emailId: string, unwrap = false) {
  const properties = unwrap ? [...PROPERTIES, 'protection', 'deliveryReport'] : PROPERTIES;
  const [email] = await read([emailId], { ...BODY_ARGUMENTS, properties, unwrap });
  return email;
}

/** Reads a saved version of a draft. */
export const readDraft = async (emailId: string, around: Basics) =>
  copy(around, await readOriginal(emailId), true);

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
  const [{ mode, emailId }, email] = [
    request,
    await readOriginal(request.emailId, request.mode !== 'draft'),
  ];
  if (mode === 'forward' && email.protection === 'encrypted')
    return forwardAttached(around, [emailId]);
  if (mode === 'edit-as-new') return copy(around, email, false);
  if (mode === 'draft') {
    const draft = copy(around, email, true);
    return { ...draft, source: request.source ?? draft.source };
  }
  const folders = await getMailboxes(accountOf(emailId));
  const isInSent = folders.some(({ id, role }) => role === 'sent' && email.mailboxIds[id]);
  const draft = mode === 'forward' ? forward(around, email) : reply(around, email, mode, isInSent);
  return { ...draft, threadId: email.threadId, answers: { mode, emailId } };
}
