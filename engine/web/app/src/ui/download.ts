/** How long the browser may take to begin a download. */
const DOWNLOAD_MS = 60000;

type Cell = string | number | boolean | null | undefined;

export function download(name: string, content: string | Blob, type = 'text/plain') {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_MS);
}

/** Writes RFC 4180 CSV. An apostrophe keeps a spreadsheet from taking a text for a formula. */
export function toCsv(rows: Cell[][]): string {
  const quote = (cell: Cell) => {
    const text =
      typeof cell === 'string' ? cell.replace(/^[=+\-@\t\r]/, "'$&") : String(cell ?? '');
    return /[",;\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
  };
  return rows.map((row) => `${row.map(quote).join(',')}\r\n`).join('');
}

/** The byte order mark tells spreadsheets that the file is UTF-8. */
export function downloadCsv(name: string, rows: Cell[][]) {
  download(name.endsWith('.csv') ? name : `${name}.csv`, `\ufeff${toCsv(rows)}`, 'text/csv');
}

/** Spreadsheets save text as UTF-8, as UTF-16 with a byte order mark, or in a Windows code page. */
export async function textOf(file: File) {
  const bytes = new Uint8Array(await file.arrayBuffer());
  try {
    return new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : 'utf-8', {
      fatal: true,
    }).decode(bytes);
  } catch {
    return new TextDecoder('windows-1252').decode(bytes);
  }
}
