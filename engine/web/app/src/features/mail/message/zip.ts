// Writes a ZIP archive without compression (APPNOTE 6.3 §4.3). Attachments are compressed already.

const VERSION = 20;
const UTF8_NAMES = 0x800;
const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  return crc;
});

function crc32(bytes: Uint8Array) {
  let crc = -1;
  for (let at = 0; at < bytes.length; at++) crc = (crc >>> 8) ^ CRC_TABLE[(crc ^ bytes[at]) & 0xff];
  return ~crc >>> 0;
}

const long = (value: number) => [value & 0xffff, value >>> 16];
const shorts = (...values: number[]) =>
  Uint8Array.from(values.flatMap((one) => [one & 0xff, one >>> 8]));

/** A name without a path that no earlier file has, even where case does not count. */
function freeName(wanted: string, taken: Set<string>) {
  const plain = wanted.replace(/[\p{Cc}/\\:*?"<>|]/gu, '_').replace(/^\.+/, '_') || '_';
  let name = plain;
  for (let n = 2; taken.has(name.toLowerCase()); n++)
    name = plain.replace(/(\.[^.]*)?$/, ` (${n})$1`);
  taken.add(name.toLowerCase());
  return name;
}

export async function zip(
  files: { name: string; content: Blob }[],
  now = new Date(),
): Promise<Blob> {
  const time = (now.getHours() << 11) | (now.getMinutes() << 5);
  const day = ((now.getFullYear() - 1980) << 9) | ((now.getMonth() + 1) << 5) | now.getDate();
  const [entries, directory, taken] = [[] as BlobPart[], [] as BlobPart[], new Set<string>()];
  let offset = 0;
  for (const file of files) {
    const name = new TextEncoder().encode(freeName(file.name, taken));
    const [crc, size] = [
      crc32(new Uint8Array(await file.content.arrayBuffer())),
      file.content.size,
    ];
    const facts = [
      VERSION,
      UTF8_NAMES,
      0,
      time,
      day,
      ...[crc, size, size].flatMap(long),
      name.length,
      0,
    ];
    const header = shorts(...long(0x04034b50), ...facts);
    entries.push(header, name, file.content);
    directory.push(
      shorts(...long(0x02014b50), VERSION, ...facts, 0, 0, 0, 0, 0, ...long(offset)),
      name,
    );
    offset += header.length + name.length + size;
  }
  const [list, count] = [new Blob(directory), files.length];
  const end = shorts(
    ...long(0x06054b50),
    0,
    0,
    count,
    count,
    ...long(list.size),
    ...long(offset),
    0,
  );
  return new Blob([...entries, list, end], { type: 'application/zip' });
}
