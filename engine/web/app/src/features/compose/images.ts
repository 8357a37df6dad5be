// The size of the images in a message.
//
// Outlook ignores `max-width`, and shows a photo at its full size unless it has the attribute `width`.

/** The widths that the user can choose, in pixels. The largest fits the usual reading pane. */
export const IMAGE_WIDTHS = { small: 200, medium: 400, large: 600 };

/** Gives an image a width. Its height follows, also where a narrow screen makes it smaller. */
export function setWidth(image: HTMLImageElement, width: number) {
  image.width = width;
  image.removeAttribute('height');
  Object.assign(image.style, { width: '', maxWidth: '100%', height: 'auto' });
}

/** The width at which a file is inserted, unless the browser cannot decode it. */
export async function usualWidth(file: File) {
  const bitmap = await createImageBitmap(file).catch(() => undefined);
  const width = bitmap && Math.min(bitmap.width, IMAGE_WIDTHS.large);
  bitmap?.close();
  return width;
}

/** Gives a pasted image without a size the usual width, once its own is known. */
export function fitWhenLoaded(image: HTMLImageElement) {
  const fit = () => {
    const hasSize = image.matches('[width], [height]') || image.style.width || image.style.height;
    if (!hasSize) setWidth(image, Math.min(image.naturalWidth, IMAGE_WIDTHS.large));
  };
  image.addEventListener('load', fit, { once: true });
}

/** The image that is selected, or that the caret follows. */
export function imageAt(range: Range) {
  const { startContainer, startOffset, collapsed } = range;
  if (!collapsed) {
    const images = [
      ...((range.commonAncestorContainer as Element).querySelectorAll?.('img') ?? []),
    ];
    const selected = images.filter((image) => range.intersectsNode(image));
    return selected.length === 1 && !range.toString().trim() ? selected[0] : undefined;
  }
  const before =
    startContainer instanceof Text
      ? startOffset === 0 && startContainer.previousSibling
      : startContainer.childNodes[startOffset - 1];
  return before instanceof HTMLImageElement ? before : undefined;
}
