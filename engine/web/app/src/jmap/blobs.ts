// Upload and download (RFC 8620 §6).

import { ApiError, renewSession } from '@/api';
import { errorOf, fetchOrFail, getSession, HEADERS, JmapError } from './client';
import { knownSession, limiter } from './client';

/** One less than the server allows an account. */
const UPLOADS_MAX = 3;
const OCTET_STREAM = 'application/octet-stream';

export interface BlobRef {
  blobId: string;
  name?: string | null;
  type?: string | null;
}

export interface Uploaded {
  blobId: string;
  type: string;
  size: number;
}

export interface UploadOptions {
  /** Receives the share that has been sent, from 0 to 1. */
  onProgress?: (share: number) => void;
  signal?: AbortSignal;
}

/** The URL of a blob whose ID a request has returned. */
export function downloadUrl({ blobId, name, type }: BlobRef): string {
  // A name of dots alone would be read as a step in the path.
  const values = { blobId, name: name?.replace(/^\.+$/, '') || 'file', type: type || OCTET_STREAM };
  return (knownSession()?.downloadUrl ?? '').replace(/\{(\w+)\}/g, (_, key: keyof BlobRef) =>
    encodeURIComponent(values[key]),
  );
}

export async function fetchBlob(blob: BlobRef): Promise<Blob> {
  await getSession();
  return (await fetchOrFail(downloadUrl(blob))).blob();
}

/** `fetch` reports no progress of an upload. */
function post(url: string, blob: Blob, { onProgress, signal }: UploadOptions) {
  return new Promise<XMLHttpRequest>((resolve, reject) => {
    signal?.throwIfAborted();
    const xhr = new XMLHttpRequest();
    xhr.open('POST', url);
    xhr.responseType = 'json';
    const headers = { ...HEADERS, 'Content-Type': blob.type || OCTET_STREAM };
    for (const [name, value] of Object.entries(headers)) xhr.setRequestHeader(name, value);
    xhr.upload.onprogress = ({ loaded, total }) => onProgress?.(total ? loaded / total : 0);
    xhr.onload = () => resolve(xhr);
    xhr.onerror = () => reject(new ApiError(0, { code: 'network' }));
    xhr.onabort = () => reject(signal?.reason);
    signal?.addEventListener('abort', () => xhr.abort(), { once: true });
    xhr.send(blob);
  });
}

const queued = limiter(UPLOADS_MAX);

/** Uploads a blob, which the server keeps for some hours. An abort throws the signal's reason. */
export async function uploadBlob(blob: Blob, options: UploadOptions = {}): Promise<Uploaded> {
  const { uploadUrl, maxSizeUpload } = await getSession();
  if (blob.size > maxSizeUpload) throw new JmapError({ type: 'tooLarge' }, 413);
  return queued(async () => {
    let xhr = await post(uploadUrl, blob, options);
    if (xhr.status === 401 && (await renewSession())) xhr = await post(uploadUrl, blob, options);
    if (xhr.status >= 300) throw errorOf(xhr.status, xhr.response);
    return xhr.response as Uploaded;
  });
}
