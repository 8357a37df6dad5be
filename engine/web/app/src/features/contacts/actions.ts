// The changes to contacts and groups. Each is one `commit`, so it can be undone as a whole.

import * as Dav from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { download, downloadCsv, toast } from '@/ui';
import { toRows } from './csv';
import type { Contact, Group } from './model';
import * as V from './vcard';

const rewrite = (contact: Contact, card: Component) => Dav.update(contact, serialize(card));
const run = async (changes: Dav.Change[], text: string) =>
  toast(text, { undo: await Dav.commit(changes) });

/** Takes contacts out of the groups that list them, and puts `heir` in their place. */
const leaving = (groups: Group[], gone: Contact[], heir?: Contact) =>
  groups.flatMap(({ card, members }) =>
    card && members.some((member) => gone.includes(member))
      ? rewrite(
          card,
          V.withMembers(
            card.card,
            heir ? [heir.uid] : [],
            gone.map(({ uid }) => uid),
          ),
        )
      : [],
  );

export const remove = (contact: Contact, groups: Group[]) =>
  run([Dav.update(contact), ...leaving(groups, [contact])], translate('deleted'));

export function merge([kept, ...others]: Contact[], groups: Group[]) {
  const merged = rewrite(kept, V.merge([kept, ...others].map(({ card }) => card)));
  const deletions = others.map((other) => Dav.update(other));
  return run(
    [merged, ...leaving(groups, others, kept), ...deletions],
    translate('contacts-merged'),
  );
}

export function setMember({ card, name }: Group, contact: Contact, isMember: boolean) {
  const lists = (...keys: string[]): [string[], string[]] =>
    isMember ? [[keys[0]], []] : [[], keys];
  const addresses = contact.emails.map((email) => `mailto:${email}`);
  const change = card
    ? rewrite(card, V.withMembers(card.card, ...lists(contact.uid, ...addresses)))
    : rewrite(contact, V.withCategories(contact.card, ...lists(name)));
  return run([change], translate('saved'));
}

export function renameGroup({ card, name, members }: Group, to: string) {
  const recategorize = (each: Contact) => rewrite(each, V.withCategories(each.card, [to], [name]));
  return Dav.commit(
    card ? [rewrite(card, V.renamedGroup(card.card, to))] : members.map(recategorize),
  );
}

export function removeGroup({ card, name, members }: Group) {
  const release = (each: Contact) => rewrite(each, V.withCategories(each.card, [], [name]));
  return run(card ? [Dav.update(card)] : members.map(release), translate('deleted'));
}

export const exportVcards = (name: string, contacts: Contact[]) =>
  download(
    `${name}.vcf`,
    contacts.map(({ text }) => `${text.trimEnd()}\r\n`).join(''),
    'text/vcard',
  );
export const exportCsv = (name: string, contacts: Contact[]) =>
  downloadCsv(name, toRows(contacts.map(({ card }) => card)));
