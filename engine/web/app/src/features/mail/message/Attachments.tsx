import { useFormat, useT } from '@/i18n';
import { downloadUrl, fetchBlob, type BodyPart } from '@/jmap';
import { Button, download, IconButton } from '@/ui';
import {
  Download,
  File,
  FileAudio,
  FileText,
  FileVideo,
  Image,
  Mail,
  Paperclip,
} from 'lucide-react';
import { lazy, Suspense, useRef, useState, type ReactNode } from 'react';
import { fileName, kindOf } from './files';

/** A larger image gets no thumbnail, because that would download all of it. */
const THUMBNAIL_MAX_BYTES = 3 << 20;
/** Further attachments are shown on request. */
const SHOWN_MAX = 24;
/** The most files that the header names. */
const NAMED_MAX = 3;

const ICONS = {
  ...{ message: Mail, image: Image, pdf: FileText },
  ...{ text: FileText, audio: FileAudio, video: FileVideo },
};

const Preview = lazy(() => import('./Preview'));

/** Names the files in the header, since their list may be far below. */
export function FileNames({ parts }: { parts: BodyPart[] }) {
  const t = useT();
  const [opened, setOpened] = useState<BodyPart>();
  const line = useRef<HTMLDivElement>(null);
  /** Moves to a file in the list, and returns its button or link. */
  const toList = (index: number) => {
    const list = line.current?.closest('.wm-message')?.querySelector(':scope > .wm-attachments');
    const entry = list?.querySelectorAll<HTMLElement>('.wm-attachment > :first-child')[index];
    entry?.focus({ preventScroll: true });
    entry?.scrollIntoView({ block: 'center' });
    return entry;
  };
  const openInList = (index: number) => {
    const entry = toList(index);
    if (entry?.ariaExpanded === 'false') entry.click();
  };
  const link = (part: BodyPart, index: number) => {
    const [name, kind] = [fileName(part, t('wm-unnamed')), kindOf(part)];
    const text = <bdi title={name}>{name}</bdi>;
    const open = () => (kind === 'message' ? openInList(index) : setOpened(part));
    return kind ? (
      <button key={part.partId} type="button" onClick={open}>
        {text}
      </button>
    ) : (
      <a key={part.partId} href={downloadUrl({ ...part, name })} download={name}>
        {text}
      </a>
    );
  };
  if (parts.length === 0) return null;
  const label = t('wm-attachments', { count: parts.length });
  return (
    <div ref={line} className="wm-file-names" role="group" aria-label={label}>
      <Paperclip aria-hidden />
      {parts.slice(0, NAMED_MAX).map(link)}
      {parts.length > NAMED_MAX && (
        <button type="button" onClick={() => toList(NAMED_MAX)}>
          {t('wm-more-files', { count: parts.length - NAMED_MAX })}
        </button>
      )}
      <Suspense>
        {opened && <Preview part={opened} onClose={() => setOpened(undefined)} />}
      </Suspense>
    </div>
  );
}

function Attachment({
  part,
  isOpen,
  onOpen,
}: {
  part: BodyPart;
  isOpen: boolean;
  onOpen: () => void;
}) {
  const [t, f] = [useT(), useFormat()];
  const name = fileName(part, t('wm-unnamed'));
  const url = downloadUrl({ ...part, name });
  const kind = kindOf(part);
  const Icon = kind ? ICONS[kind] : File;
  const content = (
    <>
      <span className="wm-thumbnail">
        {kind === 'image' && part.size <= THUMBNAIL_MAX_BYTES ? (
          <img src={url} alt="" loading="lazy" />
        ) : (
          <Icon aria-hidden />
        )}
      </span>
      <span>
        <bdi title={name}>{name}</bdi>
        <span className="muted">{f.size(part.size)}</span>
      </span>
    </>
  );
  return (
    <li className="wm-attachment">
      {kind ? (
        <button
          type="button"
          aria-expanded={kind === 'message' ? isOpen : undefined}
          onClick={onOpen}
        >
          {content}
        </button>
      ) : (
        <a href={url} download={name}>
          {content}
        </a>
      )}
      {kind && (
        <IconButton
          icon={Download}
          label={t('wm-download-file', { name })}
          href={url}
          download={name}
        />
      )}
    </li>
  );
}

/** `attached` shows an attached message in place. */
export function Attachments(props: { parts: BodyPart[]; attached: (part: BodyPart) => ReactNode }) {
  const [t, { parts }] = [useT(), props];
  const [opened, setOpened] = useState<BodyPart>();
  const [showsAll, setShowsAll] = useState(false);
  const nameOf = (part: BodyPart) => fileName(part, t('wm-unnamed'));
  const downloadAll = async () => {
    const files = [];
    for (const part of parts) files.push({ name: nameOf(part), content: await fetchBlob(part) });
    const { zip } = await import('./zip');
    download(`${t('wm-attachments-file')}.zip`, await zip(files), 'application/zip');
  };
  if (parts.length === 0) return null;
  return (
    <div className="wm-attachments">
      <div className="row between">
        <strong>{t('wm-attachments', { count: parts.length })}</strong>
        {parts.length > 1 && (
          <Button small variant="ghost" icon={Download} onPress={downloadAll}>
            {t('wm-download-all')}
          </Button>
        )}
      </div>
      <ul>
        {parts.slice(0, showsAll ? undefined : SHOWN_MAX).map((part) => (
          <Attachment
            key={part.blobId}
            part={part}
            isOpen={part === opened}
            onOpen={() => setOpened(part === opened ? undefined : part)}
          />
        ))}
      </ul>
      {!showsAll && parts.length > SHOWN_MAX && (
        <Button small onPress={() => setShowsAll(true)}>
          {t('show-all')}
        </Button>
      )}
      {opened && kindOf(opened) === 'message' && props.attached(opened)}
      {opened && kindOf(opened) !== 'message' && (
        <Suspense>
          <Preview part={opened} onClose={() => setOpened(undefined)} />
        </Suspense>
      )}
    </div>
  );
}
