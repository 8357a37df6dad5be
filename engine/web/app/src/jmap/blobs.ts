// Upload and download (RFC 8620 §6).

import { ApiError, HEADERS, renewSession, watchdog } from '@/api';
import { errorOf, fetchOrFail, getSession, JmapError } from './client';
import { copyBetween, knownSession, limiter } from './client';
import { accountOf, bareId, qualifiedId } from './ids';
import type { SetError } from './types';

/** One less than the server allows an account. */
const UPLOADS_MAX = 3;
/** Progress counts the bytes that the system has buffered, which take time to leave. */
const UPLOAD_SILENCE_MAX_MS = 60_000;
const OCTET_STREAM = 'application/octet-stream';

interface BlobRef {
  blobId: string;
  name?: string | null;
  type?: string | null;
}

interface Uploaded {
  blobId: string;
  type: string;
  size: number;
}

interface UploadOptions {
  /** The shared account that is to hold the blob. */
  account?: string;
  /** Receives the share that has been sent, from 0 to 1. */
  onProgress?: (share: number) => void;
  signal?: AbortSignal;
}

/** The URL of a blob whose ID a request has returned. */
export function downloadUrl({ blobId, name, type }: BlobRef): string {
  const session = knownSession();
  const values = {
    accountId: accountOf(blobId) || (session?.accountId ?? ''),
    blobId: bareId(blobId),
    // A name of dots alone would be read as a step in the path.
    name: name?.replace(/^\.+$/, '') || 'file',
    type: type || OCTET_STREAM,
  };
  return (session?.downloadUrl ?? '').replace(/\{(\w+)\}/g, (_, key: keyof typeof values) =>
    encodeURIComponent(values[key]),
  );
}

export async function fetchBlob(blob: BlobRef): Promise<Blob> {
  await getSession();
  return (await fetchOrFail(downloadUrl(blob))).blob();
}

/** `fetch` reports no progress of an upload. */
function post(url: string, blob: Blob, { onProgress, signal }: UploadOptions) {
  const silence = watchdog(UPLOAD_SILENCE_MAX_MS);
  return new Promise<XMLHttpRequest>((resolve, reject) => {
    signal?.throwIfAborted();
    const xhr = new XMLHttpRequest();
    xhr.open('POST', url);
    xhr.responseType = 'json';
    const headers = { ...HEADERS, 'Content-Type': blob.type || OCTET_STREAM };
    for (const [name, value] of Object.entries(headers)) xhr.setRequestHeader(name, value);
    xhr.upload.onprogress = ({ loaded, total }) => {
      silence.reset();
      onProgress?.(total ? loaded / total : 0);
    };
    xhr.onload = () => resolve(xhr);
    xhr.onerror = xhr.onabort = () =>
      reject(signal?.reason ?? new ApiError(0, { code: 'network' }));
    for (const one of [signal, silence.signal]) one?.addEventListener('abort', () => xhr.abort());
    xhr.send(blob);
  }).finally(silence.stop);
}

const queued = limiter(UPLOADS_MAX);

/** Uploads a blob, which the server keeps for some hours. An abort throws the signal's reason. */
export async function uploadBlob(blob: Blob, options: UploadOptions = {}): Promise<Uploaded> {
  const [session, { account = '' }] = [await getSession(), options];
  const uploadUrl = session.uploadUrl.replace('{accountId}', account || session.accountId);
  if (blob.size > session.maxSizeUpload) throw new JmapError({ type: 'tooLarge' }, 413);
  return queued(async () => {
    let xhr = await post(uploadUrl, blob, options);
    if (xhr.status === 401 && (await renewSession())) xhr = await post(uploadUrl, blob, options);
    if (xhr.status >= 300) throw errorOf(xhr.status, xhr.response);
    const uploaded = xhr.response as Uploaded;
    return { ...uploaded, blobId: qualifiedId(account, uploaded.blobId) };
  });
}

/**
 * Returns the ID of a blob in an account, to which it is copied if necessary (RFC 8620 §6.3).
 * The result is undefined if the blob has gone, or is no longer shared.
 */
export async function blobIn(account: string, blobId: string) {
  const [from, id] = [accountOf(blobId), bareId(blobId)];
  if (from === account) return blobId;
  type Copied = {
    copied: Record<string, string> | null;
    notCopied: Record<string, SetError> | null;
  };
  const { copied, notCopied } = await copyBetween<Copied>('Blob/copy', from, account, {
    blobIds: [id],
  }).catch((error: unknown) => {
    if (!(error instanceof JmapError && error.type === 'fromAccountNotFound')) throw error;
    return { copied: null, notCopied: null };
  });
  const refusal = notCopied?.[id];
  if (refusal && !/notFound$/i.test(refusal.type)) throw new JmapError(refusal);
  return copied?.[id] && qualifiedId(account, copied[id]);
}
