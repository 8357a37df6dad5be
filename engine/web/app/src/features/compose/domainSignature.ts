// Fills the signature template of a domain. The result is HTML that must still be sanitized.

import { textToHtml } from './html';

export interface SignatureTemplate {
  text: string;
  isHtml: boolean;
}

export interface SignatureValues {
  name: string;
  address: string;
  /** The name of the colleague who writes in a shared mailbox. */
  writer: string;
  /** The user's own signature, as HTML. */
  signature: string;
}

const PLACEHOLDER = /\{(name|address|domain|writer|signature)\}/g;
const SIGNATURE_BREAK = /(\{signature\})\s*<br\s?\/?>/i;
const AFTER_LINE = /(?<=<br\s?\/?>|<\/(?:div|p|tr|li|h\d)>)/i;

const escaped = (text: string) => text.replace(/[&<>"']/g, (sign) => `&#${sign.charCodeAt(0)};`);

/** Whether the template surrounds a user's own signature. Otherwise that one replaces it. */
export const includesOwn = ({ text }: SignatureTemplate) => text.includes('{signature}');

/** Keeps the tags of a line that other lines may depend on. */
const emptied = (line: string) =>
  (line.match(/<(?!br|img)[^<>]*>/gi) ?? []).join('').replaceAll('<div></div>', '');

/** A line is left out if it has placeholders, and all of them are empty. */
export function fillSignature(template: SignatureTemplate, given: SignatureValues) {
  const values: Record<string, string> = {
    name: escaped(given.name.trim()),
    address: escaped(given.address),
    domain: escaped(given.address.slice(given.address.lastIndexOf('@') + 1)),
    writer: escaped(given.writer.trim()),
    signature: given.signature,
  };
  const fill = (line: string) => {
    const names = Array.from(line.matchAll(PLACEHOLDER), ([, name]) => name);
    const isEmpty = names.length > 0 && names.every((name) => !values[name]);
    // A signature that ends with a block has ended its line.
    const kept = given.signature.endsWith('</div>') ? line.replace(SIGNATURE_BREAK, '$1') : line;
    return (isEmpty ? emptied(line) : kept).replace(PLACEHOLDER, (_, name: string) => values[name]);
  };
  const html = template.isHtml ? template.text : textToHtml(template.text);
  return html.split(AFTER_LINE).map(fill).join('');
}
