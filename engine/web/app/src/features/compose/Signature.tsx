// The editor of a signature, and the storing of its images.
//
// A signature names its images by Content-ID. They are stored before the signature that names them,
// and destroyed only after it has changed.

import { errorText, translate, useFormat, useT } from '@/i18n';
import { jmap, uploadBlob, type Address } from '@/jmap';
import { randomId } from '@/random';
import { Alert } from '@/ui';
import { lazy, Suspense, useRef, useState, type ClipboardEvent, type DragEvent } from 'react';
import { cidUrl, getIdentities, imageUrlIn, SIGNATURE_CID, toContent } from './draft';
import type { Attachment, Identity } from './draft';
import type { EditorHandle } from './Editor';
import { fileOf, FilePicker, INLINE_TYPE } from './files';
import { textToHtml } from './html';
import { addToLibrary, listSignatures } from './library';

const Editor = lazy(async () => ({ default: (await import('./Editor')).Editor }));

/** Every message carries the image, so it must be small. */
const IMAGE_MAX_BYTES = 1 << 20;
/** A larger image is shown in a box of this size. */
const IMAGE_BOX_PX = { width: 400, height: 120 };

/** Destroys the images that an identity had, unless a signature still shows them. */
export async function releaseImages(account: string, { images = [] }: Partial<Identity> = {}) {
  if (images.length === 0) return;
  const [identities, stored] = await Promise.all([getIdentities(account), listSignatures(account)]);
  const used = identities.flatMap((one) => one.images);
  const holds = ({ attachments }: (typeof stored)[number], list: Attachment[]) =>
    attachments.some((part) => list.some(({ cid }) => cid === part.cid));
  const destroy = stored
    .filter((one) => holds(one, images) && !holds(one, used))
    .map(({ id }) => id);
  if (destroy.length > 0) await jmap('Email/set', { destroy });
}

/** The images of a signature that is being edited. */
export function useSignatureImages(view: Window, account: string, identity?: Identity) {
  const [t, f] = [useT(), useFormat()];
  const [shown, setShown] = useState(identity?.images ?? []);
  const [problem, setProblem] = useState<string>();
  /** The uploads that are not stored yet, by the URL in the signature. */
  const [uploads] = useState(new Map<string, Promise<Attachment>>());

  /** Starts an upload, and returns the URL for the signature. */
  const add = (file: File | undefined) => {
    if (!file || !INLINE_TYPE.test(file.type) || file.size > IMAGE_MAX_BYTES) {
      return void setProblem(t('mail-settings-image-refused', { limit: f.size(IMAGE_MAX_BYTES) }));
    }
    const [{ name, type, size }, cid] = [file, randomId() + SIGNATURE_CID];
    const upload = uploadBlob(file, { account }).then(
      ({ blobId }) => ({ key: cid, name, type, size, cid, blobId }),
      (error) =>
        Promise.reject(new Error(t('compose-upload-failed', { name, reason: errorText(error) }))),
    );
    uploads.set(cidUrl(cid), upload);
    setProblem(undefined);
    upload.then(
      (image) => setShown((others) => [...others, image]),
      (error) => setProblem(errorText(error)),
    );
    return cidUrl(cid);
  };

  /** Stores each new image of a signature in a message. */
  const store = async (html: string, from: Address) => {
    for (const [url, upload] of uploads) {
      if (!html.includes(`"${url}"`)) continue;
      const body = `${textToHtml(translate('mail-settings-image-note'))}<img alt="" src="${url}">`;
      await addToLibrary(
        'signature',
        {
          ...toContent(view, { isHtml: true, body, attachments: [await upload] }),
          from: [from],
          subject: translate('mail-settings-image-subject', { address: from.email }),
        },
        account,
      );
      uploads.delete(url);
    }
  };
  return { shown, problem, add, store };
}

export function SignatureField(props: {
  view: Window;
  images: ReturnType<typeof useSignatureImages>;
  value: string;
  onChange: (html: string) => void;
}) {
  const { images, ...field } = props;
  const [t, editor, picker] = [useT(), useRef<EditorHandle>(null), useRef<HTMLInputElement>(null)];
  const insert = async (files: File[]) => {
    for (const file of files) {
      const size = await createImageBitmap(file).catch(() => undefined);
      const url = images.add(size && file);
      if (!url || !size) continue;
      const scale = Math.min(1, IMAGE_BOX_PX.width / size.width, IMAGE_BOX_PX.height / size.height);
      editor.current?.insertImage(url, '', Math.ceil(size.width * scale));
    }
  };
  const takeFiles = (event: DragEvent | ClipboardEvent, { files, types }: DataTransfer) => {
    // An office program adds a picture of the text that was copied.
    if (files.length === 0 || (types.includes('text/plain') && types.includes('text/html'))) return;
    event.preventDefault();
    event.stopPropagation();
    void insert([...files]);
  };
  return (
    <fieldset className="field">
      <legend>{t('mail-settings-signature')}</legend>
      <div
        className="signature-editor"
        onDropCapture={(event) => takeFiles(event, event.dataTransfer)}
        onPasteCapture={(event) => takeFiles(event, event.clipboardData)}
      >
        <Suspense>
          <Editor
            {...field}
            ref={editor}
            label={t('mail-settings-signature')}
            imageUrl={(url) => imageUrlIn(images.shown, url)}
            onImageData={(url) => images.add(fileOf(url))}
            onPickImage={() => picker.current?.click()}
          />
        </Suspense>
        <FilePicker ref={picker} accept="image/*" onPick={(files) => void insert(files)} />
      </div>
      {images.problem && <Alert tone="danger">{images.problem}</Alert>}
    </fieldset>
  );
}
