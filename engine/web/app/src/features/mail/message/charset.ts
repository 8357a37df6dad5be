// Decodes an attached text, whose sender often names no charset or a wrong one.

const BYTE_ORDER_MARKS = {
  'utf-8': [0xef, 0xbb, 0xbf],
  'utf-16le': [0xff, 0xfe],
  'utf-16be': [0xfe, 0xff],
};
/** The charsets that mail programs name without looking at the file. */
const GUESSED = /^((us-)?ascii|utf-?8)$/i;

function decoderFor(charset: string) {
  try {
    return new TextDecoder(charset);
  } catch {
    return undefined;
  }
}

/** With `isCut`, the bytes may end in the middle of a character, which is then left out. */
export function decodeText(bytes: Uint8Array, charset: string | null | undefined, isCut = false) {
  const options = { stream: isCut };
  const [marked] =
    Object.entries(BYTE_ORDER_MARKS).find(([, mark]) =>
      mark.every((byte, index) => bytes[index] === byte),
    ) ?? [];
  const named = marked ?? (charset && !GUESSED.test(charset) ? charset : undefined);
  const decoder = named && decoderFor(named);
  if (decoder) return decoder.decode(bytes, options);
  const text = new TextDecoder().decode(bytes, options);
  // A text in UTF-8 has more valid characters beyond ASCII than damaged ones.
  const count = (pattern: RegExp) => text.match(pattern)?.length ?? 0;
  const isUtf8 = count(/\ufffd/g) <= count(/[^\p{ASCII}\ufffd]/gu);
  return isUtf8 ? text : new TextDecoder('windows-1252').decode(bytes);
}
