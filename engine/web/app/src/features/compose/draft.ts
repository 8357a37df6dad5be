// A draft, and the Email object that stores it (RFC 8621 §4.6).

import { accountOf, bareId, blobIn, downloadUrl, jmap, JmapError } from '@/jmap';
import type { Address, GetResponse } from '@/jmap';
import { distinct, parseAddresses } from './addresses';
import { fillSignature, includesOwn, type SignatureTemplate } from './domainSignature';
import { cleanHtml, htmlToText, parseBody, SIGNATURE_CLASS, textToHtml } from './html';
import { listSignatures } from './library';
import type { Source } from './requests';

export const RECIPIENT_FIELDS = ['to', 'cc', 'bcc'] as const;
export type RecipientField = (typeof RECIPIENT_FIELDS)[number];
/** Names the source in a saved draft. The message that is sent does not have it. */
export const SOURCE_HEADER = 'header:X-Draft-Source:asText';
/** Has a word for each attachment of a saved draft: 1 if it is forwarded, else 0. It is not sent. */
export const QUOTED_HEADER = 'header:X-Draft-Quoted:asText';
export const RECEIPT_TO = 'header:Disposition-Notification-To:asAddresses';

export interface Identity {
  id: string;
  name: string;
  email: string;
  replyTo: Address[] | null;
  bcc: Address[] | null;
  textSignature: string;
  htmlSignature: string;
  mayDelete: boolean;
  /** The stored images that `htmlSignature` shows. */
  images: Attachment[];
  /** The signature template of its domain, with the name of the user if the account is shared. */
  template?: SignatureTemplate & { writer: string };
}

export interface Attachment {
  key: string;
  name: string;
  type: string;
  size: number;
  charset?: string | null;
  /** The method of an invitation (RFC 6047 §2.4). */
  method?: string;
  /** Set for an image that the HTML shows. */
  cid?: string;
  /** Set for a part of the message that the draft forwards. */
  isQuoted?: boolean;
  /** Missing during the upload, and if the content is lost. */
  blobId?: string;
}

export interface Draft extends Record<RecipientField, Address[]> {
  /** From `newMessageId`. */
  messageId: string;
  /** The Message-ID and the folder of the saved version that was opened. */
  origin?: { messageId?: string; mailboxId: string };
  /** The conversation below which it is written. */
  threadId?: string;
  /** The request for a reply or a forward with which it began. */
  answers?: { mode: string; emailId: string };
  /** Where a read receipt is to go (RFC 8098 §2.1). */
  receiptTo?: Address[];
  /** The further header properties that another mail program has set. */
  fields?: Record<string, string[]>;
  /** The versions and the sent message are kept in the account of this identity. */
  identityId: string;
  from: Address;
  replyTo: Address[];
  /** The text in each field of recipients that has not become an address yet. */
  typed: Record<RecipientField, string>;
  subject: string;
  isHtml: boolean;
  body: string;
  attachments: Attachment[];
  inReplyTo: string[];
  references: string[];
  source?: Source;
}

/** Ends the Content-ID of an image of a signature. */
export const SIGNATURE_CID = '@signature';
export const isSignatureImage = ({ cid }: { cid?: string }) =>
  cid?.endsWith(SIGNATURE_CID) ?? false;

interface Templates {
  list: (SignatureTemplate & { identityIds: string[] })[];
  writer: string;
}

/** During an upgrade, the account can be on a node that knows no templates. */
const getTemplates = (accountId: string) =>
  jmap<Templates>('SignatureTemplate/get', { accountId }).catch((error: unknown): Templates => {
    if (error instanceof JmapError && error.type === 'unknownMethod')
      return { list: [], writer: '' };
    throw error;
  });

export async function getIdentities(accountId = ''): Promise<Identity[]> {
  const [{ list }, stored, templates] = await Promise.all([
    jmap<GetResponse<Identity>>('Identity/get', { accountId }),
    listSignatures(accountId),
    getTemplates(accountId),
  ]);
  const images = new Map<string, Attachment>();
  for (const { cid, name, type, size, blobId } of stored.flatMap((one) => one.attachments)) {
    if (cid) images.set(cidUrl(cid), { key: cid, cid, name: name ?? '', type, size, blobId });
  }
  const templateOf = ({ id }: Identity) => {
    const found = templates.list.find(({ identityIds }) => identityIds.includes(id));
    return found && { text: found.text, isHtml: found.isHtml, writer: templates.writer };
  };
  return list.map((identity) => ({
    ...identity,
    template: templateOf(identity),
    images: [...images].flatMap(([url, image]) =>
      identity.htmlSignature.includes(`"${url}"`) ? image : [],
    ),
  }));
}

export const recipients = (draft: Draft, field: RecipientField) =>
  distinct([...draft[field], ...parseAddresses(draft.typed[field])]);

export const allRecipients = (draft: Draft) =>
  distinct(RECIPIENT_FIELDS.flatMap((field) => recipients(draft, field)));

export const cidUrl = (cid: string) => `cid:${encodeURIComponent(cid).replaceAll('%40', '@')}`;

/** The URL from which the page shows the image with a `cid:` URL. */
export function imageUrlIn(attachments: Attachment[], url: string) {
  const part = attachments.find(({ cid }) => cid && cidUrl(cid) === url);
  return part?.blobId && downloadUrl({ ...part, blobId: part.blobId });
}

type Content = Pick<Draft, 'isHtml' | 'body' | 'attachments'>;

/** The attachments that have content, in the order in which the server will list them. */
export function storedParts({ attachments }: Content) {
  const ready = attachments.filter(({ blobId }) => blobId);
  return [...ready.filter(({ cid }) => cid), ...ready.filter(({ cid }) => !cid)];
}

/**
 * Copies the files that are in another account, so that an email of this one can have them. Throws
 * `blobNotFound` as the server would.
 */
export async function attachmentsIn(account: string, attachments: Attachment[]) {
  const copies: Attachment[] = [];
  for (const one of attachments)
    copies.push({ ...one, blobId: one.blobId && (await blobIn(account, one.blobId)) });
  const notFound = attachments.flatMap(({ blobId }, at) =>
    blobId && !copies[at].blobId ? blobId : [],
  );
  if (notFound.length > 0) throw new JmapError({ type: 'blobNotFound', notFound });
  return copies;
}

/** Colleagues read the draft of a shared account too, so it names no email outside that account. */
function sourceHeader({ source, identityId }: Draft) {
  const account = accountOf(identityId);
  if (!source || (account && accountOf(source.id) !== account)) return null;
  return `${source.keyword} ${account ? bareId(source.id) : source.id}`;
}

/** The properties of a version. `sentAt` is given for the one that is sent. */
export function toEmail(view: Window, draft: Draft, sentAt?: Date) {
  const quoted = storedParts(draft).map(({ isQuoted }) => (isQuoted ? 1 : 0));
  const orNull = <T>(list: T[]) => (list.length > 0 ? list : null);
  // A header cannot hold every text that may have been typed.
  const field = (name: RecipientField) =>
    orNull(recipients(draft, name).filter(({ email }) => /^("[^"]+"@)?[^\s<>"]+$/.test(email)));
  return {
    messageId: [draft.messageId],
    inReplyTo: orNull(draft.inReplyTo),
    references: orNull(draft.references),
    sentAt: localDate(sentAt ?? new Date()),
    from: [draft.from],
    replyTo: orNull(draft.replyTo),
    ...{ to: field('to'), cc: field('cc'), bcc: field('bcc') },
    subject: draft.subject.replace(/\p{Cc}+/gu, ' '),
    ...draft.fields,
    [RECEIPT_TO]: draft.receiptTo ?? null,
    [SOURCE_HEADER]: sentAt ? null : sourceHeader(draft),
    [QUOTED_HEADER]: quoted.length > 0 && !sentAt ? quoted.join(' ') : null,
    ...toContent(view, draft),
  };
}

/** The properties that hold the text and the files. */
export function toContent(view: Window, draft: Content) {
  const { body } = draft;
  const text = draft.isHtml ? htmlToText(view, body) : body;
  return {
    textBody: [{ partId: 'text' }],
    htmlBody: draft.isHtml ? [{ partId: 'html' }] : null,
    bodyValues: {
      text: { value: text },
      ...(draft.isHtml && { html: { value: `<!DOCTYPE html><html><body>${body}</body></html>` } }),
    },
    attachments: storedParts(draft).map(({ blobId, name, type, charset, cid, method }) => {
      const typed = method ? { 'header:Content-Type': ` ${type}; method=${method}` } : { type };
      return { blobId, name, ...typed, charset, cid, disposition: cid ? 'inline' : 'attachment' };
    }),
  };
}

/** A time with the browser's offset from UTC, as `Date` headers have it. */
export function localDate(date: Date) {
  const minutes = -date.getTimezoneOffset();
  const clock = (ms: number) => new Date(ms).toISOString();
  const offset = (minutes < 0 ? '-' : '+') + clock(Math.abs(minutes) * 60_000).slice(11, 16);
  return clock(date.getTime() + minutes * 60_000).slice(0, 19) + offset;
}

const hasOwnSignature = ({ textSignature, htmlSignature }: Identity) =>
  Boolean(textSignature.trim() || htmlSignature.trim());

/** The template of the identity's domain, unless its own signature replaces that. */
export const templateInUse = (identity: Identity) =>
  identity.template && (includesOwn(identity.template) || !hasOwnSignature(identity))
    ? identity.template
    : undefined;

/** The signature of an identity, or '' if it has none. */
export function signature(view: Window, identity: Identity | undefined, isHtml: boolean) {
  if (!identity) return '';
  const { name, email: address, textSignature, htmlSignature, images } = identity;
  const embedded = (name: string) =>
    images.some(({ cid }) => cid === name) ? cidUrl(name) : undefined;
  const clean = (html: string) => cleanHtml(view, html, embedded);
  let html = '';
  if (hasOwnSignature(identity))
    html = htmlSignature ? clean(htmlSignature) : textToHtml(textSignature);
  const template = templateInUse(identity);
  if (template)
    html = clean(
      fillSignature(template, { name, address, writer: template.writer, signature: html }),
    );
  if (!html) return '';
  if (isHtml) return `<div class="${SIGNATURE_CLASS}">${html}</div>`;
  return `-- \n${(!template && textSignature) || htmlToText(view, html)}`;
}

/** The changes that another sender brings: its name, Reply-To, Bcc and signature. */
export function withIdentity(
  view: Window,
  draft: Draft,
  old: Identity | undefined,
  next: Identity,
) {
  const [before, after] = [old, next].map((one) => signature(view, one, draft.isHtml));
  let body: string;
  if (draft.isHtml) {
    const root = parseBody(view, draft.body);
    const present = root.querySelector(`:scope > .${SIGNATURE_CLASS}`);
    // The line before a quote introduces it.
    const quote = root.querySelector(':scope > blockquote[type=cite]')?.previousElementSibling;
    if (present) present.outerHTML = after;
    else if (quote) quote.insertAdjacentHTML('beforebegin', after);
    else root.insertAdjacentHTML('beforeend', after);
    body = root.innerHTML;
  } else if (before && draft.body.includes(before)) {
    body = draft.body.replace(before, () => after);
  } else {
    body = after ? `${draft.body}\n\n${after}` : draft.body;
  }
  const isNew = ({ cid }: Attachment) =>
    draft.isHtml && draft.attachments.every((one) => one.cid !== cid);
  return {
    body,
    attachments: [...draft.attachments, ...next.images.filter(isNew)],
    identityId: next.id,
    from: { name: next.name || null, email: next.email },
    replyTo: next.replyTo ?? [],
    receiptTo: draft.receiptTo && [{ name: next.name || null, email: next.email }],
    bcc: distinct([...distinct(draft.bcc, old?.bcc ?? []), ...(next.bcc ?? [])]),
  };
}

/** In English, French, Dutch and German. A user may write in another language than that of the pages. */
const ATTACHMENT_WORDS = [
  /\b(attach(ed|ing|ments?)|enclosed)/i,
  /\b(ci-joint|pi[eè]ces? jointes?|je (te |vous )?joins|PJ\b)/i,
  /\b(bijlage|bijgevoegd|bijgaand)/i,
  /\b(anhang\b|angehängt|anbei\b|beigefügt)/i,
];

/** Whether the user's own words, outside quotes and forwarded text, speak of an attachment. */
export function mentionsAttachment(subject: string, text: string) {
  const own = text.split(/^(?:-- |-{8} .*)$/m)[0].replace(/^>.*$/gm, '');
  const fresh = /^\w{2,3}\s?:/.test(subject) ? '' : subject;
  return ATTACHMENT_WORDS.some((words) => words.test(`${fresh}\n${own}`));
}
