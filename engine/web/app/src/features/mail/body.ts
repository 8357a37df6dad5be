// Reads the content of a message, which never changes.

import { queryClient } from '@/api';
import { jmap, JmapError, type BodyPart, type Email, type GetResponse } from '@/jmap';
import { useQuery } from '@tanstack/react-query';

/** A longer text is cut, and the reader is told so. */
const TEXT_MAX_BYTES = 1 << 20;
const KEPT_MS = 60_000;

const FIELDS = [
  ...(['blobId', 'from', 'to', 'cc', 'bcc', 'replyTo', 'sender', 'subject', 'sentAt'] as const),
  ...(['inReplyTo', 'htmlBody', 'attachments', 'bodyValues'] as const),
];
const HEADERS = {
  listPost: 'header:List-Post:asURLs',
  unsubscribe: 'header:List-Unsubscribe:asURLs',
  oneClick: 'header:List-Unsubscribe-Post:asText',
  results: 'header:Authentication-Results:asText:all',
  verifiedDomain: 'header:X-Authenticated-Domain:asText',
  impersonation: 'header:X-Impersonation:asText:all',
  spamStatus: 'header:X-Spam-Status:asText',
  allowed: 'header:X-Allowlist-Reason:asText',
  denied: 'header:X-Denylist-Reason:asText',
  envelopeTo: 'header:X-Envelope-To:asText',
  client: 'header:X-Client-Address:asText',
  queueId: 'header:X-Queue-ID:asText',
} as const;
const CONTENT_TYPE = 'header:Content-Type';
const SHAPE = {
  properties: [...FIELDS, ...Object.values(HEADERS)],
  bodyProperties: [
    'partId',
    'blobId',
    'size',
    'name',
    'type',
    'charset',
    'cid',
    'location',
    CONTENT_TYPE,
  ],
  fetchHTMLBodyValues: true,
  maxBodyValueBytes: TEXT_MAX_BYTES,
};

type Headers = {
  [Name in keyof typeof HEADERS]: Name extends 'listPost' | 'unsubscribe' | 'results'
    ? string[] | null
    : string | null;
};
export type Body = Pick<Email, (typeof FIELDS)[number]> & Headers;

export const contentTypeOf = (part: BodyPart) =>
  (part as { [CONTENT_TYPE]?: string | null })[CONTENT_TYPE] ?? '';

function bodyOf(raw: Record<string, unknown> | undefined): Body {
  if (!raw) throw new JmapError({ type: 'notFound' });
  const headers = Object.entries(HEADERS).map(([name, property]) => [name, raw[property]]);
  // The server's own header comes first, whereas JMAP would return the last.
  const impersonation = (raw[HEADERS.impersonation] as string[] | null)?.[0] ?? null;
  return { ...raw, ...Object.fromEntries(headers), impersonation } as Body;
}

const KEEP = { staleTime: 'static', gcTime: KEPT_MS } as const;

const ofEmail = (id: string) => ({
  queryKey: ['Email/get', id],
  async queryFn() {
    const { list } = await jmap<GetResponse<Record<string, unknown>>>('Email/get', {
      ids: [id],
      ...SHAPE,
    });
    return bodyOf(list[0]);
  },
  ...KEEP,
});

export const useBody = (id: string) => useQuery(ofEmail(id));
export const prefetchBody = (id: string) => void queryClient.prefetchQuery(ofEmail(id));

/** Reads an attached message, or a winmail.dat. The data is null if the blob is neither. */
export const useParsed = (blobId: string) =>
  useQuery({
    queryKey: ['Email/parse', blobId],
    async queryFn() {
      type Parsed = { parsed: Record<string, Record<string, unknown>> | null };
      const { parsed } = await jmap<Parsed>('Email/parse', { blobIds: [blobId], ...SHAPE });
      return parsed?.[blobId] ? bodyOf(parsed[blobId]) : null;
    },
    ...KEEP,
  });
