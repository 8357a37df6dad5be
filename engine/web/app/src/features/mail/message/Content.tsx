// The body of a message and its attachments. An attached message has the same again.

import { saveMailSettings } from '@/features/compose';
import { loadAllMessages, useFormat, useT } from '@/i18n';
import { downloadUrl, fetchBlob, type BodyPart } from '@/jmap';
import { Alert, Button, Details, Loaded } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { ImageOff } from 'lucide-react';
import { lazy, Suspense, useState, type ComponentType } from 'react';
import { contentTypeOf, useParsed, type Body } from '../body';
import { useView } from '../view';
import { Addresses } from './Addresses';
import { Attachments, isImage } from './Attachments';
import { HtmlFrame } from './HtmlFrame';
import { PlainText } from './PlainText';

type Card = { default: ComponentType<{ text: string; from: string }> };
/** The card that a feature offers for an invitation, found by its name as the routes are. */
const [Invitation] = Object.values(import.meta.glob<Card>('../../*/Invitation.tsx')).map((load) =>
  lazy(async () => (await Promise.all([load(), loadAllMessages()]))[0]),
);

/** Each part of HTML costs a frame. Further parts are listed as attachments. */
const INLINE_PARTS_MAX = 20;
const CALENDAR_MAX_BYTES = 1 << 20;
/** The most winmail.dat files that are unpacked, side by side and inside each other. */
const TNEF_MAX = 3;

const isTnef = ({ type, name }: BodyPart) =>
  /tnef$/.test(type) || /^winmail\.dat$/i.test(name ?? '');
const isCalendar = ({ type, name, size }: BodyPart) =>
  (type === 'text/calendar' || /\.ics$/i.test(name ?? '')) && size <= CALENDAR_MAX_BYTES;

function Calendar({ part, from }: { part: BodyPart; from: string }) {
  const { data } = useQuery({
    queryKey: ['blob', part.blobId],
    queryFn: async () => (await fetchBlob(part)).text(),
    staleTime: 'static',
  });
  return <Suspense>{data && <Invitation text={data} from={from} />}</Suspense>;
}

function Attached({ part }: { part: BodyPart }) {
  const [t, f, query] = [useT(), useFormat(), useParsed(part.blobId)];
  return (
    <div className="wm-attached stack">
      <Loaded query={query}>
        {(body) =>
          body ? (
            <>
              <Details
                items={[
                  [t('mail-subject'), <bdi>{body.subject || t('mail-no-subject')}</bdi>],
                  body.from && [t('mail-from'), <Addresses list={body.from} />],
                  body.to && [t('mail-to'), <Addresses list={body.to} />],
                  body.sentAt !== null && [t('date'), f.dateTime(body.sentAt)],
                ]}
              />
              <Content key={part.blobId} body={body} />
            </>
          ) : (
            <Alert tone="warning">{t('wm-not-parsable')}</Alert>
          )
        }
      </Loaded>
    </div>
  );
}

const attached = (part: BodyPart) => <Attached part={part} />;

/** Shows what a winmail.dat holds, or else the file itself. */
function Unpacked({ part, depth }: { part: BodyPart; depth: number }) {
  const query = useParsed(part.blobId);
  const hasText = (body: Body) => Object.values(body.bodyValues).some(({ value }) => value.trim());
  return (
    <Loaded query={query}>
      {(body) =>
        body && (body.attachments.length > 0 || hasText(body)) ? (
          <Content body={body} depth={depth + 1} />
        ) : (
          <Attachments parts={[part]} attached={attached} />
        )
      }
    </Loaded>
  );
}

function RemoteNotice({ sender, onLoad }: { sender?: string; onLoad: () => void }) {
  const [t, { settings }] = [useT(), useView()];
  const always = (address: string) =>
    saveMailSettings({ remoteContentSenders: [...settings.remoteContentSenders, address] });
  return (
    <div className="wm-notice">
      <ImageOff aria-hidden />
      <span>{t('wm-remote')}</span>
      <Button small onPress={onLoad}>
        {t('wm-remote-load')}
      </Button>
      {sender && (
        <Button small variant="ghost" onPress={() => always(sender)}>
          {t('wm-remote-always')}
        </Button>
      )}
    </div>
  );
}

/** Sorts the parts into those that are shown, unpacked, and offered as files. */
function partsOf({ htmlBody, attachments, bodyValues }: Body, depth: number) {
  const isShown = (part: BodyPart) => part.partId in bodyValues || isImage(part);
  const inline = htmlBody.filter(isShown).slice(0, INLINE_PARTS_MAX);
  const texts = inline
    .filter(({ type }) => type === 'text/html')
    .map((part) => bodyValues[part.partId].value);
  const isEmbedded = (part: BodyPart) =>
    isImage(part) && Boolean(part.cid) && texts.some((html) => html.includes(`cid:${part.cid}`));
  const all = [
    ...new Map([...htmlBody, ...attachments].map((part) => [part.partId, part])).values(),
  ];
  const packed = depth < TNEF_MAX ? attachments.filter(isTnef).slice(0, TNEF_MAX) : [];
  const isUsed = (part: BodyPart) =>
    [...inline, ...packed].some(({ partId }) => partId === part.partId);
  // An image that is shown in the body can be saved too, if it has a name.
  const isFile = (part: BodyPart) =>
    !isEmbedded(part) && (!isUsed(part) || (isImage(part) && part.name));
  return {
    all,
    packed,
    inline: inline.filter((part) => !isEmbedded(part)),
    files: all.filter(isFile),
  };
}

/** `sender` is given only if the address can be believed. `depth` counts the winmail.dat around it. */
export function Content({
  body,
  sender,
  depth = 0,
}: {
  body: Body;
  sender?: string;
  depth?: number;
}) {
  const [t, { settings }] = [useT(), useView()];
  const [[hasRemote, setHasRemote], [isAsked, setAsked]] = [useState(false), useState(false)];
  const loadsRemote =
    isAsked || (sender !== undefined && settings.remoteContentSenders.includes(sender));
  const { all, inline, packed, files } = partsOf(body, depth);
  const calendar = all.find(isCalendar);
  const embedded = (name: string) => {
    const part = all.find(({ cid, location }) => name && (cid === name || location === name));
    return part && downloadUrl(part);
  };
  const foldsQuote = Boolean(body.inReplyTo) && !/^\s*(fwd?|tr)\s*:/i.test(body.subject ?? '');
  const show = (part: BodyPart) => {
    const { partId, type, name } = part;
    if (isImage(part)) return <img key={partId} src={downloadUrl(part)} alt={name ?? ''} />;
    const { value } = body.bodyValues[partId];
    if (type !== 'text/html')
      return <PlainText key={partId} text={value} contentType={contentTypeOf(part)} />;
    const frame = { html: value, embedded, loadsRemote, foldsQuote };
    return (
      <HtmlFrame key={`${partId} ${loadsRemote}`} {...frame} onRemote={() => setHasRemote(true)} />
    );
  };
  return (
    <>
      {hasRemote && !loadsRemote && <RemoteNotice sender={sender} onLoad={() => setAsked(true)} />}
      {calendar && <Calendar part={calendar} from={body.from?.[0]?.email ?? ''} />}
      <div className="wm-body">{inline.map(show)}</div>
      {Object.values(body.bodyValues).some(({ isTruncated }) => isTruncated) && (
        <Alert>{t('wm-truncated')}</Alert>
      )}
      {packed.map((part) => (
        <Unpacked key={part.partId} part={part} depth={depth} />
      ))}
      <Attachments parts={files} attached={attached} />
    </>
  );
}
