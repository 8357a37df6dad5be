// What kind of file an attachment is, and what it is called.

import type { BodyPart } from '@/jmap';

/** The media subtypes that differ from the extension of their files. */
const EXTENSIONS = new Map([
  ['plain', 'txt'],
  ['calendar', 'ics'],
  ['vcard', 'vcf'],
  ['rfc822', 'eml'],
  ['rfc822-headers', 'eml'],
  ['global', 'eml'],
  ['octet-stream', 'bin'],
]);
const IMAGE = /[/.](p?jpe?g|png|gif|webp|avif|bmp)$/i;

/** Scanners and winmail.dat often give a file no type. */
export const isImage = ({ type, name }: BodyPart) =>
  type === 'application/octet-stream'
    ? IMAGE.test(name ?? '')
    : type.startsWith('image/') && IMAGE.test(type);

/** The other files that open in the page, by type or, as senders often get that wrong, by name. */
const KINDS = [
  ['message', /^message\/(rfc822|global)$/, /\.eml$/i],
  ['pdf', /^application\/pdf$/, /\.pdf$/i],
  ['audio', /^audio\/(?!.*(mpegurl|scpls))/, /\.(wav|mp3|m4a|aac|og[ga]|opus|flac)$/i],
  ['video', /^video\/(mp4|webm|ogg|quicktime)$/, /\.(mp4|m4v|webm|mov)$/i],
  [
    'text',
    /^text\/(?!html|rtf|calendar)|^application\/(json|xml)$/,
    /\.(txt|[ct]sv|log|md|json|xml|ya?ml|patch|diff)$/i,
  ],
] as const;

/** How a file opens in the page. It is undefined for one that can only be downloaded. */
export function kindOf(part: BodyPart) {
  if (isImage(part)) return 'image';
  const [kind] =
    KINDS.find(([, type, name]) => type.test(part.type) || name.test(part.name ?? '')) ?? [];
  return kind === 'pdf' && !navigator.pdfViewerEnabled ? undefined : kind;
}

/** Removes the controls that could make `fdp.exe` look like `exe.pdf`. */
export function fileName({ name, type }: BodyPart, unnamed: string) {
  const subtype = type.split(/[/+]/)[1];
  const extension = EXTENSIONS.get(subtype) ?? (type.startsWith('message/') ? 'txt' : subtype);
  return name?.replace(/\p{Bidi_Control}/gu, '') || `${unnamed}.${extension}`;
}
