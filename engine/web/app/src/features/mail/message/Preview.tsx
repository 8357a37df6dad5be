// Shows or plays an attachment. Text is never parsed as markup, and only the browser decodes media.

import { parseCsv } from '@/features/contacts/csv';
import { useT } from '@/i18n';
import { downloadUrl, fetchOrFail, type BodyPart } from '@/jmap';
import { Alert, Button, Dialog, Loaded } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { useState } from 'react';
import { decodeText } from './charset';
import { fileName, kindOf } from './files';

/** Of a longer text, only the beginning is read. */
const TEXT_MAX_BYTES = 256 * 1024;
/** A larger table is shown as text. */
const CELLS_MAX = 10_000;
/** How much of a recording is examined before it is played. */
const SIGNATURE_BYTES = 64;

interface Props {
  part: BodyPart;
  name: string;
}

/** Reads the beginning of a file as text. */
function useBeginning(part: BodyPart, maxBytes: number) {
  return useQuery({
    queryKey: ['attachment', part.blobId, maxBytes],
    async queryFn() {
      const response = await fetchOrFail(downloadUrl(part), { maxBytes });
      const bytes = new Uint8Array(await response.arrayBuffer());
      const isCut = bytes.length > maxBytes;
      return { text: decodeText(bytes.subarray(0, maxBytes), part.charset, isCut), isCut };
    },
    staleTime: 'static',
    gcTime: 0,
  });
}

function Unusable() {
  const t = useT();
  return <Alert tone="warning">{t('wm-preview-failed')}</Alert>;
}

function Cells({ rows }: { rows: string[][] }) {
  return (
    <table>
      <tbody>
        {rows.map((cells, row) => (
          <tr key={row}>
            {cells.map((cell, column) => (
              <td key={column}>{cell}</td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Text({ part, name }: Props) {
  const [t, query] = [useT(), useBeginning(part, TEXT_MAX_BYTES)];
  const isTable = part.type === 'text/csv' || /\.[ct]sv$/i.test(name);
  const show = ({ text, isCut }: { text: string; isCut: boolean }) => {
    if (text.includes('\0')) return <Unusable />;
    const rows = isTable ? parseCsv(text) : [];
    const hasCells = rows.length > 0 && rows.flat().length <= CELLS_MAX;
    return (
      <>
        {isCut && <Alert>{t('wm-preview-cut')}</Alert>}
        <div
          className="wm-preview-text"
          role="region"
          aria-label={t('wm-preview-text')}
          tabIndex={0}
        >
          {hasCells ? <Cells rows={rows} /> : <pre dir="auto">{text}</pre>}
        </div>
      </>
    );
  };
  return <Loaded query={query}>{show}</Loaded>;
}

/** The browser reads a recording in ranges, so its size needs no limit. */
function Player({ part, name }: Props) {
  const query = useBeginning(part, SIGNATURE_BYTES);
  const [hasFailed, setFailed] = useState(false);
  const Media = kindOf(part) === 'video' ? 'video' : 'audio';
  // The browser finds the format in the content. The sender's name and type must not steer it.
  const url = downloadUrl({ blobId: part.blobId });
  // A playlist would make the browser request the URLs that it names.
  const show = ({ text }: { text: string }) =>
    hasFailed || text.includes('#EXTM3U') ? (
      <Unusable />
    ) : (
      <Media
        className="wm-preview-media"
        src={url}
        aria-label={name}
        controls
        autoPlay
        onError={() => setFailed(true)}
      />
    );
  return <Loaded query={query}>{show}</Loaded>;
}

export default function Preview({ part, onClose }: { part: BodyPart; onClose: () => void }) {
  const t = useT();
  const [name, kind] = [fileName(part, t('wm-unnamed')), kindOf(part)];
  const url = downloadUrl({ ...part, name });
  return (
    <Dialog title={name} onClose={onClose} wide={kind !== 'audio'}>
      {kind === 'image' && <img className="wm-preview-image" src={url} alt={name} />}
      {kind === 'pdf' && (
        <iframe className="wm-preview-pdf" src={`${url}&preview=pdf`} title={name} />
      )}
      {kind === 'text' && <Text part={part} name={name} />}
      {(kind === 'audio' || kind === 'video') && <Player part={part} name={name} />}
      <Button icon={Download} href={url} download={name}>
        {t('download')}
      </Button>
    </Dialog>
  );
}
