// The text and the files of a stored email, as a draft takes them over. They come from the parts
// that the reader shows, also for a draft in plain text.

import { contentTypeOf, type Body, type Reported } from '@/features/mail/body';
import { fileName, isImage } from '@/features/mail/message/files';
import { unflow } from '@/features/mail/message/text';
import { translate } from '@/i18n';
import type { BodyPart, Email } from '@/jmap';
import { randomId } from '@/random';
import { cidUrl, isSignatureImage, type Attachment } from './draft';
import { cleanHtml, htmlToText, textToHtml } from './html';

const NAME_MAX = 200;

/** The arguments of an `Email/get` whose result goes to `contentOf`. */
export const BODY_ARGUMENTS = {
  fetchHTMLBodyValues: true,
  bodyProperties: [
    ...['partId', 'blobId', 'size', 'name', 'type', 'charset', 'cid', 'location'],
    'header:Content-Type',
  ],
};

export const nameOf = (text: string) =>
  [...text.replace(/\p{Cc}/gu, ' ')].slice(-NAME_MAX).join('');

/** Leaves out the IDs that a header of ours could not hold. */
export const wellFormed = (ids: string[] | null) =>
  (ids ?? []).filter((id) => /^[!-;=?-~]{1,250}$/.test(id));

/** A parameter of a part's type whose value is one word, in upper case. */
const parameter = (part: BodyPart, name: string) =>
  new RegExp(`;\\s*${name}\\s*=\\s*"?([\\w-]{1,40})`, 'i')
    .exec(contentTypeOf(part))?.[1]
    .toUpperCase();

const mayBeImage = (part: BodyPart) =>
  part.type.startsWith('image/') ||
  isImage(part) ||
  (part.type === 'application/octet-stream' && !part.name?.includes('.'));

function attachmentOf(part: BodyPart, cid: string | undefined): Attachment {
  const { blobId, type, size, charset } = part;
  return {
    ...{ key: randomId(), blobId, size, cid },
    name: nameOf(fileName(part, translate('compose-unnamed'))),
    type: /^(?!multipart)[\w.+-]+\/[\w.+-]+$/.test(type) ? type : 'application/octet-stream',
    charset: type.startsWith('text/') && /^[\w.-]+$/.test(charset ?? '') ? charset : null,
    method: type === 'text/calendar' ? parameter(part, 'method') : undefined,
  };
}

/** What the reader says about a recipient of a bounce, whose status part is not among the files. */
function reportText({ recipient, action, cause, diagnostic }: Reported) {
  const reason = cause && cause !== 'other' && translate('wm-report-cause', { cause });
  const lines = [translate('wm-report-action', { action, recipient }), reason, diagnostic];
  return `${lines.filter(Boolean).join('\n')}\n`;
}

type Stored = Email & Partial<Pick<Body, 'deliveryReport'>>;

/**
 * The body of an email in one form, with its other parts. Those that the HTML shows have a `cid`.
 * `beside` are the attachments of the draft that the content joins, whose IDs it must not take.
 */
export function contentOf(view: Window, email: Stored, isHtml: boolean, beside?: Attachment[]) {
  const { htmlBody, bodyValues } = email;
  const others = [...htmlBody.filter(({ partId }) => !bodyValues[partId]), ...email.attachments];
  const parts = [...new Map(others.map((part) => [part.partId, part])).values()];
  const cids = new Map<string, string>();
  const urlOf = ({ partId, cid: given }: BodyPart) => {
    const [own] = wellFormed([given ?? '']);
    const isTaken =
      [...cids.values()].includes(own) ||
      (beside && (isSignatureImage({ cid: own }) || beside.some(({ cid }) => cid === own)));
    const cid = cids.get(partId) ?? (own && !isTaken ? own : `${randomId()}@image`);
    cids.set(partId, cid);
    return cidUrl(cid);
  };
  const embedded = (name: string) => {
    const part = parts.find(({ cid, location }) => name && (cid === name || location === name));
    // Any other file would travel with a reply, without being listed.
    return part && mayBeImage(part) ? urlOf(part) : undefined;
  };
  const textOf = (part: BodyPart) => {
    const value = bodyValues[part.partId]?.value;
    if (value === undefined) return undefined;
    if (part.type === 'text/html') {
      const html = cleanHtml(view, value, embedded);
      return isHtml ? html : htmlToText(view, html);
    }
    const isFlowed = parameter(part, 'format') === 'FLOWED';
    const text = isFlowed ? unflow(value, parameter(part, 'delsp') === 'YES') : value;
    return isHtml ? textToHtml(text.trimEnd(), { links: true }) : text;
  };
  const imageOf = (part: BodyPart) =>
    isHtml && isImage(part) && !cids.has(part.partId)
      ? `<div><img alt="" style="max-width: 100%" src="${urlOf(part)}"></div>`
      : [];
  const reports = (email.deliveryReport ?? [])
    .map(reportText)
    .map((text) => (isHtml ? textToHtml(text) : text));
  const texts = htmlBody.map(textOf).flatMap((text, index) => text ?? imageOf(htmlBody[index]));
  const body = [...reports, ...texts].join(isHtml ? '' : '\n');
  const attachments = parts.map((part) => {
    const cid = cids.get(part.partId);
    return attachmentOf(part, cid && body.includes(`"${cidUrl(cid)}"`) ? cid : undefined);
  });
  return { body, attachments };
}
