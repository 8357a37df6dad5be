// The client of CardDAV (RFC 6352) and CalDAV (RFC 4791), on the session of the pages.
//
// Every write is conditional, so a change made in another program is never overwritten unseen. The
// answers of guests do not count as such a change, because the server merges them.

import { ApiError, exchange, HEADERS, queryClient, renewSession } from '@/api';
import { knownAccess } from '@/app/access';
import { randomUuid } from '@/random';
import { createStore } from '@/store';

const NAMESPACES = {
  D: 'DAV:',
  C: 'urn:ietf:params:xml:ns:caldav',
  A: 'urn:ietf:params:xml:ns:carddav',
  I: 'http://apple.com/ns/ical/',
  S: 'http://calendarserver.org/ns/',
  E: 'urn:estafette:dav',
};
const DECLARATIONS = Object.entries(NAMESPACES)
  .map(([prefix, uri]) => `xmlns:${prefix}="${uri}"`)
  .join(' ');
/** The error code for each precondition, and then for each status, that a user can cause. */
const CODES: Record<string, string> = {
  'valid-address-data': 'dav-invalid',
  'valid-calendar-data': 'dav-invalid',
  'valid-calendar-object-resource': 'dav-invalid',
  'max-resource-size': 'too-large',
  'no-uid-conflict': 'dav-exists',
  'quota-not-exceeded': 'over-quota',
  'valid-sync-token': 'dav-reload',
  'need-privileges': 'dav-denied',
  404: 'dav-gone',
  412: 'dav-conflict',
  413: 'too-large',
};
const CALENDAR_TYPE = 'text/calendar; charset=utf-8';
/** The server fetches a calendar before it subscribes, and cancels meetings before it deletes one. */
export const LONG_MAX_MS = 120_000;

type Kind = 'addressbooks' | 'calendars';

export interface Collection {
  href: string;
  /** The last segment of the path. `isBuiltIn` knows those of the server. */
  id: string;
  name: string;
  /** `#rrggbb`, or empty. */
  color: string;
  mayAdd: boolean;
  mayChange: boolean;
  mayDelete: boolean;
  /** Changes whenever an object in the collection does. */
  tag: string;
  /** The size of the largest object that the server stores. */
  maxBytes: number;
  /** What a calendar can hold, such as `VEVENT` and `VTODO`. */
  components: string[];
  /** The addresses of the person who shares it, the main one first. The user's own has none. */
  owner?: string[];
  subscription?: Subscription;
}

/** The outside calendar that the server copies into a collection. */
interface Subscription {
  url: string;
  /** In seconds since 1970. */
  refreshed: number;
  /** The code of the error of the last refresh, or empty. */
  error: string;
}

/** The `id` of the calendar that the server derives from the user's contacts. */
export const BIRTHDAYS = 'contact-birthdays';
export const isBirthdays = ({ id, mayAdd }: Collection) => id === BIRTHDAYS && !mayAdd;

/** Whether a collection has the user's own data: it is not shared with them, subscribed or derived. */
export const isOwn = (collection: Collection) =>
  !collection.owner && !collection.subscription && !isBirthdays(collection);

/** The collections in which an object can be: its `home`, and those into which it may be put. */
export function placesFor(collections: Collection[], home?: Collection) {
  const others = collections.filter(({ href, mayAdd }) => mayAdd && href !== home?.href);
  return !home ? others : [home, ...(home.mayDelete ? others : [])];
}

/** For the `id` of a shared collection, a text that identifies its owner. Otherwise it is empty. */
export const sharerOf = (id: string) => /^shared~[^~]+~/.exec(id)?.[0] ?? '';

/** An object as the server has it. */
export interface Stored {
  href: string;
  etag: string;
  /** Unlike the ETag, it stays when only answers change (RFC 6638 §3.2.10). Meetings have one. */
  scheduleTag?: string;
  text: string;
}

export const escapeXml = (text: string) =>
  text.replace(/[\0-\x1f]/g, ' ').replace(/[&<>"]/g, (sign) => `&#${sign.charCodeAt(0)};`);
export const xml = (root: string, content: string) =>
  `<?xml version="1.0" encoding="utf-8"?><${root} ${DECLARATIONS}>${content}</${root}>`;
const parseXml = (text: string) => new DOMParser().parseFromString(text, 'application/xml');
const elements = (parent: Element | Document, name: string) => [
  ...parent.getElementsByTagNameNS('*', name),
];
const content = (parent: Element | Document, name: string) =>
  elements(parent, name)[0]?.textContent ?? '';

async function failure(response: Response) {
  const { status } = response;
  if (response.headers.get('Content-Type')?.includes('json')) {
    return new ApiError(status, await response.json().catch(() => null));
  }
  const body = await response.text();
  const error = body.startsWith('<') ? parseXml(body) : undefined;
  const message = (error && content(error, 'responsedescription')) || `HTTP ${status}`;
  const conditions = [...(error?.documentElement.children ?? [])].map((each) => each.localName);
  const known = [...conditions, status].map((key) => CODES[key]).find(Boolean);
  const code = known ?? (status < 500 || status === 507 ? 'dav-refused' : undefined);
  return new ApiError(status, { code, message });
}

export interface Options {
  /** Without it, the method decides. */
  isChange?: boolean;
  silenceMaxMs?: number;
  /** The user has not asked for this, and so is not asked to sign in again for it. */
  inBackground?: boolean;
}

export async function request(
  method: string,
  href: string,
  headers: Record<string, string> = {},
  body?: string | Blob,
  { inBackground, ...options }: Options = {},
) {
  const reads = ['GET', 'PROPFIND', 'REPORT'].includes(method);
  const type = body === undefined ? undefined : { 'Content-Type': 'application/xml' };
  const attempt = () =>
    exchange(href, {
      method,
      body,
      cache: 'no-store',
      headers: { ...HEADERS, ...type, ...headers },
      isChange: !reads,
      ...options,
    });
  let response = await attempt();
  if (response.status === 401 && !inBackground && (await renewSession()))
    response = await attempt();
  if (!response.ok) throw await failure(response);
  return response;
}

export const hasCode = (error: unknown, code: string) =>
  error instanceof ApiError && error.code === code;

async function documentOf(response: Response, root: string) {
  const answer = parseXml(await response.text());
  if (answer.documentElement.localName !== root || elements(answer, 'parsererror')[0]) {
    throw new ApiError(500, null);
  }
  return answer;
}

const multistatus = async (
  method: string,
  href: string,
  depth: string,
  body: string,
  options?: Options,
) => documentOf(await request(method, href, { Depth: depth }, body, options), 'multistatus');

/** Runs a REPORT. `failed` has the status of each path for which the server sent no object. */
export async function report(href: string, body: string, depth = '1', options?: Options) {
  const answer = await multistatus('REPORT', href, depth, body, options);
  const objects: Stored[] = [];
  const failed: { href: string; status: number }[] = [];
  for (const each of elements(answer, 'response')) {
    const text = content(each, 'address-data') || content(each, 'calendar-data');
    const path = content(each, 'href');
    const [etag, scheduleTag] = [content(each, 'getetag'), content(each, 'schedule-tag')];
    if (text) objects.push({ href: path, etag, scheduleTag, text });
    else failed.push({ href: path, status: Number(content(each, 'status').split(' ')[1]) });
  }
  return { objects, failed, token: content(answer, 'sync-token') };
}

const home = (kind: Kind | 'principals') =>
  `/dav/${kind}/${encodeURIComponent(knownAccess.get()?.account ?? '').replaceAll('%40', '@')}/`;

const propfind = (href: string, depth: string, properties: string, options?: Options) =>
  multistatus(
    'PROPFIND',
    href,
    depth,
    xml('D:propfind', `<D:prop>${properties}</D:prop>`),
    options,
  );

/** The address in a `mailto:` URI (RFC 6068), in lower case. Any other text is taken as it is. */
export function addressIn(uri: string) {
  const address = uri.trim().replace(/^mailto:/i, '');
  try {
    return decodeURIComponent(address).toLowerCase();
  } catch {
    return address.toLowerCase();
  }
}

export const mailto = (address: string) =>
  `mailto:${address.replace(/[%?#]/g, encodeURIComponent)}`;

const addressSet = (parent: Element | Document) =>
  elements(parent, 'calendar-user-address-set')
    .flatMap((set) => elements(set, 'href').map((href) => href.textContent ?? ''))
    .flatMap((uri) => (/^mailto:/i.test(uri) ? addressIn(uri) : []));

/** The user's name, and their addresses in lower case with the main one first. */
export async function readPrincipal(options?: Options) {
  const wanted = '<D:displayname/><C:calendar-user-address-set/>';
  const answer = await propfind(home('principals'), '0', wanted, options);
  return { name: content(answer, 'displayname'), addresses: addressSet(answer) };
}

/** The rooms in the directory of the user's domain, by name. */
export async function listRooms() {
  const search =
    '<D:property-search><D:prop><C:calendar-user-type/></D:prop><D:match>ROOM</D:match></D:property-search>' +
    '<D:prop><D:displayname/><C:calendar-user-address-set/></D:prop>';
  const body = xml('D:principal-property-search', search);
  const answer = await multistatus('REPORT', home('principals'), '0', body);
  return elements(answer, 'response')
    .flatMap((each) =>
      addressSet(each).map((email) => ({ name: content(each, 'displayname'), email })),
    )
    .sort((a, b) => a.name.localeCompare(b.name));
}

const idOf = (collection: string) => collection.split('/').at(-2) ?? '';

function toCollection(response: Element): Collection {
  const text = (name: string) => content(response, name).trim();
  const may = (privilege: string) =>
    [privilege, 'write', 'all'].some((name) => elements(response, name).length > 0);
  const href = text('href');
  const id = idOf(href);
  const components = elements(response, 'comp').flatMap((comp) => comp.getAttribute('name') ?? []);
  const owner = [addressIn(text('owner-address')), ...addressSet(response)].filter(Boolean);
  const [url, error] = [text('source'), text('refresh-error')];
  // The server appends the owner for programs that show only a name. These pages show both apart.
  const [shown, suffix] = [text('displayname'), ` (${text('owner-address')})`];
  const name = sharerOf(id) && shown.endsWith(suffix) ? shown.slice(0, -suffix.length) : shown;
  return {
    ...{ href, id, name: name || id, tag: text('getctag') },
    color: /^#[\da-f]{6}/i.exec(text('calendar-color'))?.[0].toLowerCase() ?? '',
    ...{ mayAdd: may('bind'), mayChange: may('write-content'), mayDelete: may('unbind') },
    maxBytes: Number(text('max-resource-size')) || Infinity,
    components: components.length > 0 ? components : ['VEVENT', 'VTODO'],
    owner: sharerOf(id) ? [...new Set(owner)] : undefined,
    subscription: url ? { url, error, refreshed: Number(text('refreshed')) } : undefined,
  };
}

const WANTED =
  '<D:resourcetype/><D:displayname/><D:current-user-privilege-set/><S:getctag/><E:owner-address/>';
const WANTED_OF = {
  addressbooks: '<A:max-resource-size/>',
  calendars:
    '<C:max-resource-size/><I:calendar-color/><C:supported-calendar-component-set/>' +
    '<C:calendar-user-address-set/><S:source/><E:refreshed/><E:refresh-error/>',
};

/** The address books or the calendars. The default one is first, and those of others are last. */
export async function listCollections(kind: Kind, options?: Options): Promise<Collection[]> {
  const answer = await propfind(home(kind), '1', WANTED + WANTED_OF[kind], options);
  const found = elements(answer, 'response')
    .filter((each) => elements(each, kind === 'calendars' ? 'calendar' : 'addressbook')[0])
    .map(toCollection);
  const rank = ({ id, owner, subscription }: Collection) =>
    owner
      ? 4
      : subscription
        ? 5
        : ({ default: 0, collected: 2, directory: 3, [BIRTHDAYS]: 3 }[id] ?? 1);
  return found.sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
}

/** The result of a read, or nothing if the owner has deleted the collection or stopped sharing it. */
export const unlessWithdrawn = <T>({ owner }: Collection, read: Promise<T>) =>
  read.catch((error: unknown) => {
    if (owner && (hasCode(error, 'dav-gone') || hasCode(error, 'dav-denied'))) return undefined;
    throw error;
  });

interface Looks {
  name?: string;
  color?: string;
}

const setting = ({ name, color }: Looks, more = '') =>
  `<D:set><D:prop>${more}` +
  (name ? `<D:displayname>${escapeXml(name)}</D:displayname>` : '') +
  (color ? `<I:calendar-color>${escapeXml(color)}</I:calendar-color>` : '') +
  '</D:prop></D:set>';

/** Creates a collection, or with `href` changes one. Returns its path. */
export async function saveCollection(kind: Kind, looks: Looks, href?: string) {
  const path = href ?? `${home(kind)}${randomUuid()}/`;
  const book = '<D:resourcetype><D:collection/><A:addressbook/></D:resourcetype>';
  if (href) {
    const answer = await multistatus(
      'PROPPATCH',
      path,
      '0',
      xml('D:propertyupdate', setting(looks)),
    );
    const statuses = elements(answer, 'status').map((status) => status.textContent ?? '');
    const message = statuses.find((status) => !status.includes(' 200'));
    if (message) throw new ApiError(403, { code: 'dav-refused', message });
  } else if (kind === 'calendars')
    await request('MKCALENDAR', path, {}, xml('C:mkcalendar', setting(looks)));
  else await request('MKCOL', path, {}, xml('D:mkcol', setting(looks, book)));
  return path;
}

/** Creates a calendar that the server fills from a URL. Throws `dav-unfetched` if it cannot. */
export async function subscribe(url: string, looks: Looks) {
  const source = `<S:source><D:href>${escapeXml(url)}</D:href></S:source>`;
  const [path, body] = [`${home('calendars')}${randomUuid()}/`, setting(looks, source)];
  try {
    await request('MKCALENDAR', path, {}, xml('C:mkcalendar', body), {
      silenceMaxMs: LONG_MAX_MS,
    });
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 502)) throw error;
    throw new ApiError(502, { code: 'dav-unfetched', message: error.message });
  }
}

/** Has the server decode an iCalendar text, and repair what has one clear meaning. */
export async function repair(text: string | Blob, charset?: string) {
  const type = `text/calendar${charset ? `; charset=${charset}` : ''}`;
  const headers = { 'Content-Type': type };
  return (await request('POST', home('calendars'), headers, text, { isChange: false })).text();
}

/** Posts a scheduling message to the outbox, and returns each recipient's result (RFC 6638 §5). */
export async function post(text: string, options?: Options) {
  const [outbox, headers] = [`${home('calendars')}outbox/`, { 'Content-Type': CALENDAR_TYPE }];
  const answer = await documentOf(
    await request('POST', outbox, headers, text, options),
    'schedule-response',
  );
  return elements(answer, 'response').map((each) => ({
    email: addressIn(content(each, 'recipient')),
    status: content(each, 'request-status').trim(),
    text: content(each, 'calendar-data'),
  }));
}

/** How a mailed scheduling message relates to the user's calendars (`docs/guides/scheduling.md`). */
export type Standing =
  | ('new' | 'current' | 'update' | 'outdated' | 'own' | 'mismatch' | 'cancel' | 'cancelled')
  | ('reply' | 'replied' | 'counter' | 'agreed' | 'other');

/**
 * Asks for the standing of a message from the address `from`, for the address in whose name it speaks,
 * and for the path of the user's object. With `into`, the server first applies it, for a member of
 * `group` if that is given.
 */
export async function postOpened(text: string, from: string, into?: string, group?: string) {
  const headers = {
    'Content-Type': CALENDAR_TYPE,
    Originator: `mailto:${encodeURIComponent(from)}`,
    ...(group && { Recipient: `mailto:${encodeURIComponent(group)}` }),
  };
  const href = into ?? `${home('calendars')}inbox/`;
  const response = await request('POST', href, headers, text, { isChange: Boolean(into) });
  const answer = await documentOf(response, 'assessment');
  return {
    standing: content(answer, 'standing') as Standing,
    author: content(answer, 'author'),
    href: content(answer, 'href'),
  };
}

const storedAs = (href: string, { headers }: Response, text: string): Stored => ({
  ...{ href, text, etag: headers.get('ETag') ?? '' },
  scheduleTag: headers.get('Schedule-Tag') ?? '',
});

export async function read(href: string): Promise<Stored> {
  const response = await request('GET', href);
  return storedAs(href, response, await response.text());
}

export const collectionOf = (href: string) => href.slice(0, href.lastIndexOf('/') + 1);
const isCard = (href: string) => href.startsWith('/dav/addressbooks/');
const newHref = (collection: string) =>
  `${collection}${randomUuid()}.${isCard(collection) ? 'vcf' : 'ics'}`;

/** Whether two collections belong to one person. */
export const haveSameOwner = (a: string, b: string) => sharerOf(idOf(a)) === sharerOf(idOf(b));

/** Moves an object as it now is into another collection, without mail. Returns its new path. */
export async function move(href: string, collection: string) {
  const to = newHref(collection);
  if (haveSameOwner(collectionOf(href), collection)) {
    await request('MOVE', href, { Destination: new URL(to, location.href).href, Overwrite: 'F' });
  } else {
    const stored = await read(href);
    await commit([{ href: to, text: stored.text }, update(stored)], true);
  }
  return to;
}

/** Creates an object without `before`, deletes one without `text`, and else replaces it. */
export interface Change {
  href: string;
  before?: Stored;
  text?: string;
}

export const creation = (collection: string, text: string) => ({ href: newHref(collection), text });
export const update = (before: Stored, text?: string) => ({ href: before.href, before, text });

/** Makes a change, and returns the one that reverses it. If `silent`, no guest gets mail. */
export async function write({ href, before, text }: Change, silent = false): Promise<Change> {
  const headers: Record<string, string> = silent ? { 'Schedule-Reply': 'F' } : {};
  if (!before) headers['If-None-Match'] = '*';
  else if (before.scheduleTag) headers['If-Schedule-Tag-Match'] = before.scheduleTag;
  else headers['If-Match'] = before.etag;
  if (text === undefined) {
    await request('DELETE', href, headers);
    return { href, text: before?.text };
  }
  headers['Content-Type'] = isCard(href) ? 'text/vcard; charset=utf-8' : CALENDAR_TYPE;
  const stored = storedAs(href, await request('PUT', href, headers, text), text);
  // There is no ETag if the server has stored another text than it was sent (RFC 4791 §5.3.4).
  return update(stored.etag ? stored : await read(href), before?.text);
}

/** Counts the changes that this page has attempted. */
export const changeCount = createStore(0);

/** Runs `work`, and then reads again what is on the screen, whether or not the work succeeded. */
export async function changing<T>(work: () => Promise<T>) {
  try {
    return await work();
  } finally {
    changeCount.set(changeCount.get() + 1);
    await queryClient.invalidateQueries({ queryKey: ['dav'] });
  }
}

/** Makes changes in order, and returns a function that undoes them. A failure undoes them too. */
export function commit(changes: Change[], silent = false): Promise<() => Promise<unknown>> {
  return changing(async () => {
    const reverse: Change[] = [];
    try {
      for (const change of changes) reverse.unshift(await write(change, silent));
    } catch (error) {
      // Undoing is safe only if the failed change is known not to have happened.
      if (!hasCode(error, 'outcome-unknown')) {
        for (const change of reverse) await write(change, silent).catch(() => undefined);
      }
      throw error;
    }
    return () => commit(reverse, silent);
  });
}
