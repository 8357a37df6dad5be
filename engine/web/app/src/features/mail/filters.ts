// The filters of a folder's list, by their names in the URL.

export const FILTERS = {
  unread: { notKeyword: '$seen' },
  flagged: { hasKeyword: '$flagged' },
  files: { hasAttachment: true },
};
export const FILTER_NAMES = Object.keys(FILTERS) as (keyof typeof FILTERS)[];

export const filterNamed = (name?: string) => FILTER_NAMES.find((one) => one === name);

/**
 * Puts rows of an earlier reading back into a new one, each after the row that it followed.
 * All of `returning` are in `before`, and none is in `ids`.
 */
export function reinserted(ids: string[], before: string[], returning: string[]) {
  const result = [...ids];
  for (const id of returning) {
    const place = before.indexOf(id);
    const previous = before.slice(0, place).findLast((one) => result.includes(one));
    // Without one, it goes below the rows that have arrived since.
    const next = result.findIndex((one) => before.includes(one));
    const first = next < 0 ? result.length : next;
    result.splice(previous ? result.indexOf(previous) + 1 : first, 0, id);
  }
  return result;
}
