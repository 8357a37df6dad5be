// The columns that show audit entries in the user's language.

import type { Schemas } from '@/api';
import { useCheckName } from '@/features/filter/scope';
import { translateOr, useFormat, useT } from '@/i18n';
import { Muted, Time, type Column } from '@/ui';
import './roles.css';

export type Entry = Schemas['AuditEntry'];

const slug = (code: string) => code.replace(/[. ]/g, '-');
/** Fields whose values are codes, not names that somebody chose. */
const CODED: Record<string, string> = {
  area: 'audit-area-',
  rights: 'right-',
  role: 'audit-role-',
  kind: 'audit-kind-',
  roles: 'audit-role-',
  mode: 'filter-mode-',
  theme: 'theme-',
  writers: 'aliases-writers-',
  cause: 'aliases-removed-',
  language: 'audit-value-',
  state: 'audit-value-',
  phase: 'migration-phase-',
  'shared-password': 'audit-value-',
  'mta-sts-mode': 'audit-value-',
};
/** Fields whose names end with the name of an object, and the prefix of their coded values. */
const NAMED = [
  { pattern: /^bcc of (.+)/, id: 'audit-named-bcc' },
  { pattern: /^auto-reply (.+)/, id: 'audit-named-reply', prefix: 'audit-value-' },
  { pattern: /^\S+ key (.+)/, id: 'audit-named-key', prefix: 'audit-value-' },
];
const named = (name: string) => NAMED.find(({ pattern }) => pattern.test(name));

function Fields({ fields }: { fields: Entry['fields'] }) {
  const [t, f] = [useT(), useFormat()];
  const checkName = useCheckName();
  const label = (name: string) => {
    const { id, pattern } = named(name) ?? {};
    if (id && pattern) return t(id, { name: name.replace(pattern, '$1') });
    return translateOr(`audit-field-${slug(name)}`, name);
  };
  const check = (text: string) => {
    const [stage, state] = text.split(':');
    // The server cuts a long list.
    if (state !== 'on' && state !== 'off') return text;
    return `${checkName(stage)} (${t(`audit-value-${state}`)})`;
  };
  const value = (name: string, text: string) => {
    const prefix = named(name)?.prefix ?? CODED[name];
    if (prefix) {
      return f.list(
        text.split(/,? /).map((code) => translateOr(prefix + code.toLowerCase(), code)),
      );
    }
    if (name === 'stages') return f.list(text.split(/,? /).map(check));
    if (text === 'unlimited' && /-per-|-size$/.test(name)) return t('audit-value-unlimited');
    if (/-bytes$|^sieve$|^max-message-size$/.test(name)) return f.size(parseInt(text));
    if (name.endsWith('-seconds')) return f.duration(Number(text));
    if (name === 'expires-ms') return f.dateTime(new Date(Number(text)));
    if (name.endsWith('-ms')) return f.duration(Number(text) / 1000);
    if (name.endsWith('-tenths')) return f.number(Number(text) / 10);
    return text === 'true' ? t('yes') : text === 'false' ? t('no') : text;
  };
  return (
    <ul className="audit-fields">
      {fields.map(({ name, before, after }, index) => {
        const values = {
          name: label(name),
          before: before ? value(name, before) : '',
          after: after ? value(name, after) : '',
        };
        const id = !before ? 'audit-set' : after ? 'audit-changed' : 'audit-removed';
        return (before || after) && <li key={index}>{t(id, values)}</li>;
      })}
    </ul>
  );
}

export function useEntryColumns(): Record<
  'time' | 'actor' | 'action' | 'object' | 'fields',
  Column<Entry>
> {
  const t = useT();
  const actor = (entry: Entry) => {
    if (entry.origin === 'local') return t('audit-console');
    if (entry.origin === 'internal') return t('audit-system');
    return (
      <>
        <div>{entry.actor_address ?? entry.actor}</div>
        <Muted>{entry.origin}</Muted>
      </>
    );
  };
  return {
    time: {
      id: 'time',
      header: t('date'),
      cell: (entry) => <Time value={new Date(entry.time_ms)} />,
    },
    actor: { id: 'actor', header: t('audit-actor'), cell: actor },
    action: {
      id: 'action',
      header: t('audit-action'),
      cell: ({ action }) => translateOr(`audit-action-${slug(action)}`, action),
    },
    object: {
      id: 'object',
      header: t('audit-object'),
      cell: (entry) => entry.object_address ?? entry.object,
    },
    fields: {
      id: 'fields',
      header: t('audit-details'),
      cell: ({ fields }) => <Fields fields={fields} />,
    },
  };
}
