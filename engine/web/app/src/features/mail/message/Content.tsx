// The body of a message and its attachments. An attached message has the same again.

import { loadAllMessages, useFormat, useT } from '@/i18n';
import { downloadUrl, type BodyPart } from '@/jmap';
import { Alert, Details, Loaded } from '@/ui';
import { lazy, Suspense, useState, type ComponentType } from 'react';
import { contentTypeOf, useParsed, type Body } from '../body';
import { actsAsOwner } from '../rights';
import { verificationOf } from '../sender';
import { useView } from '../view';
import { Addresses } from './Addresses';
import { Attachments } from './Attachments';
import { ContentNotices, DeliveryReport } from './ContentNotices';
import { isImage } from './files';
import { HtmlFrame } from './HtmlFrame';
import { PlainText } from './PlainText';
import { isReceiptPart, Receipt } from './Receipts';
import { RemoteNotice } from './RemoteNotice';
import { FORWARD_PREFIX } from './text';
import { useLoadsRemote, type Trust } from './useRemote';

type Card = { default: ComponentType<{ parts: BodyPart[]; origin: ReturnType<typeof originOf> }> };
/** The card that a feature offers for an invitation, found by its name as the routes are. */
const [Invitation] = Object.values(import.meta.glob<Card>('../../*/Invitation.tsx')).map((load) =>
  lazy(async () => (await Promise.all([load(), loadAllMessages()]))[0]),
);

/** Each part of HTML costs a frame. Further parts are listed as attachments. */
const INLINE_PARTS_MAX = 20;

const isCalendar = ({ type, name }: BodyPart) =>
  type === 'text/calendar' || /\.ics$/i.test(name ?? '');

/** Who has sent an invitation, and to whom. An attached message was not sent to the user. */
function originOf(body: Body, isBelieved: boolean, isAttached: boolean) {
  const addressed = isAttached ? [] : [...(body.to ?? []), ...(body.cc ?? [])];
  return {
    from: body.from?.[0]?.email.toLowerCase() ?? '',
    isVerified: isBelieved && body.from?.length === 1 && verificationOf(body) === 'verified',
    deliveredTo: isAttached ? '' : (body.envelopeTo ?? '').replace(/[<>\s]/g, '').toLowerCase(),
    recipients: addressed.map(({ email }) => email.toLowerCase()),
  };
}

/** The server gives this address to a person of Exchange who has only a name. */
const known = <T extends { email: string }>(one: T) =>
  one.email === 'unknown@unknown.invalid' ? { ...one, email: '' } : one;

function Attached({ part, isSuspect }: { part: BodyPart; isSuspect: boolean }) {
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
                  body.from && [t('mail-from'), <Addresses list={body.from.map(known)} />],
                  body.to && [t('mail-to'), <Addresses list={body.to.map(known)} />],
                  body.sentAt !== null && [t('date'), f.dateTime(body.sentAt)],
                ]}
              />
              <Content key={part.blobId} body={body} isSuspect={isSuspect} isAttached />
            </>
          ) : (
            <Alert tone="warning">{t('wm-not-parsable')}</Alert>
          )
        }
      </Loaded>
    </div>
  );
}

/** Sorts the parts into those that are shown and those that are offered as files. */
export function partsOf({ htmlBody, attachments, bodyValues }: Body) {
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
  const isUsed = (part: BodyPart) => inline.some(({ partId }) => partId === part.partId);
  // An image that is shown in the body can be saved too, if it has a name.
  const isFile = (part: BodyPart) =>
    !isEmbedded(part) && !isReceiptPart(part) && (!isUsed(part) || (isImage(part) && part.name));
  return {
    all,
    inline: inline.filter((part) => !isEmbedded(part)),
    files: all.filter(isFile),
  };
}

export function Content(props: Trust & { body: Body; isAttached?: boolean }) {
  const { body, sender, isSuspect, isAttached = false } = props;
  const [t, { account }] = [useT(), useView()];
  const [[hasRemote, setHasRemote], [isAsked, setAsked]] = [useState(false), useState(false)];
  const isAllowed = useLoadsRemote(props, hasRemote);
  const loadsRemote = isAsked || isAllowed === true;
  const attached = (part: BodyPart) => <Attached part={part} isSuspect={isSuspect} />;
  const { all, inline, files } = partsOf(body);
  // A member answers an invitation to its team as one to a group. A mere guest does not answer.
  const calendars = actsAsOwner(account) ? all.filter(isCalendar) : [];
  const embedded = (name: string) => {
    const part = all.find(({ cid, location }) => name && (cid === name || location === name));
    return part && downloadUrl(part);
  };
  const foldsQuote = Boolean(body.inReplyTo) && !FORWARD_PREFIX.test(body.subject ?? '');
  const show = (part: BodyPart) => {
    const { partId, type, name } = part;
    if (isImage(part)) return <img key={partId} src={downloadUrl(part)} alt={name ?? ''} />;
    const { value } = body.bodyValues[partId];
    if (type !== 'text/html')
      return <PlainText key={partId} text={value} contentType={contentTypeOf(part)} />;
    const frame = { html: value, embedded, loadsRemote, foldsQuote };
    return <HtmlFrame key={partId} {...frame} onRemote={() => setHasRemote(true)} />;
  };
  return (
    <>
      {hasRemote && !isAsked && isAllowed === false && (
        <RemoteNotice sender={sender} onLoad={() => setAsked(true)} />
      )}
      <ContentNotices body={body} hasCard={calendars.length > 0} />
      {all.some(isReceiptPart) && <Receipt body={body} />}
      {calendars.length > 0 && (
        <Suspense>
          <Invitation parts={calendars} origin={originOf(body, sender !== undefined, isAttached)} />
        </Suspense>
      )}
      <div className="wm-body">
        {body.deliveryReport ? (
          <DeliveryReport recipients={body.deliveryReport}>{inline.map(show)}</DeliveryReport>
        ) : (
          inline.map(show)
        )}
      </div>
      {Object.values(body.bodyValues).some(({ isTruncated }) => isTruncated) && (
        <Alert>{t('wm-truncated')}</Alert>
      )}
      <Attachments parts={files} attached={attached} />
    </>
  );
}
