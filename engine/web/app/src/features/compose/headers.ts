// What the composer reads from, and removes from, the raw header of a stored message.

/** The fields that only the author's own copy has, with their continuation lines. */
const PRIVATE = /(?<=^|\n)(?:(?:resent-)?bcc|x-draft-source)[ \t]*:[^\n]*\n(?:[ \t][^\n]*\n)*/gi;

/** Returns a message without its Bcc fields. All other bytes stay as they are. */
export function withoutBcc(bytes: ArrayBuffer): Blob {
  // In this encoding, each byte is one character.
  const text = new TextDecoder('latin1').decode(bytes);
  const end = text.search(/\n\r?\n/);
  const header = `${end < 0 ? text : text.slice(0, end)}\n`;
  const pieces: ArrayBuffer[] = [];
  let start = 0;
  for (const { index, 0: field } of header.matchAll(PRIVATE)) {
    pieces.push(bytes.slice(start, index));
    start = index + field.length;
  }
  return new Blob([...pieces, bytes.slice(start)], { type: 'message/rfc822' });
}

/** The envelope recipient that the topmost `Received` field names (RFC 5321 §4.4), if any. */
export function receivedFor(fields: string[]) {
  const email = /\sfor\s+<([^\s<>]+)>/.exec(fields[0] ?? '')?.[1];
  return email ? [{ name: null, email }] : [];
}
