// Photos are drawn on a canvas, because the content security policy allows no `data:` URL.

import { useEffect, useRef, useState } from 'react';

/** The side of a stored photo, in pixels. */
const PHOTO_SIZE = 320;
const TONES = ['info', 'success', 'warning', 'danger'];

/** Fills a square canvas with the middle of an image. */
async function draw(canvas: HTMLCanvasElement, image: Blob) {
  const bitmap = await createImageBitmap(image);
  const side = Math.min(bitmap.width, bitmap.height);
  const context = canvas.getContext('2d') as CanvasRenderingContext2D;
  context.fillStyle = 'white';
  context.fillRect(0, 0, canvas.width, canvas.height);
  context.imageSmoothingQuality = 'high';
  const [left, top] = [(bitmap.width - side) / 2, (bitmap.height - side) / 2];
  context.drawImage(bitmap, left, top, side, side, 0, 0, canvas.width, canvas.height);
  bitmap.close();
}

/** Returns a small JPEG in base64. Fails if the browser cannot decode the file. */
export async function toPhoto(file: Blob) {
  const canvas = document.createElement('canvas');
  canvas.width = canvas.height = PHOTO_SIZE;
  await draw(canvas, file);
  return canvas.toDataURL('image/jpeg', 0.85).split(',')[1];
}

export function Avatar({ name, photo, large }: { name: string; photo: string; large?: boolean }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [broken, setBroken] = useState('');
  useEffect(() => {
    const show = async (target: HTMLCanvasElement) =>
      draw(target, new Blob([Uint8Array.from(atob(photo), (sign) => sign.charCodeAt(0))]));
    if (canvas.current) show(canvas.current).catch(() => setBroken(photo));
  }, [photo]);
  const letters = name.match(/(?<!\S)\p{L}/gu) ?? [];
  const tone = TONES[[...name].reduce((sum, sign) => sum + sign.charCodeAt(0), 0) % TONES.length];
  const size = large ? 160 : 72;
  return (
    <span className={`contact-avatar tone-${tone}${large ? ' large' : ''}`} aria-hidden>
      {photo && photo !== broken ? (
        <canvas key={photo} ref={canvas} width={size} height={size} />
      ) : (
        [letters[0], letters.slice(1).at(-1)].join('').toUpperCase()
      )}
    </span>
  );
}
