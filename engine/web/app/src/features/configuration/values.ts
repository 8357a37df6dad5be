// The values of settings, which have the JSON form of their TOML.

import type { Schemas } from '@/api';

export type Settings = Schemas['Settings'];
export type Setting = Schemas['Setting'];
export type Declaration = Schemas['SettingDeclaration'];
/** Values by key, or the members of a table by name. */
export type Values = Record<string, unknown>;

/** Stands for a secret in a response. In a request, it keeps the secret. */
export const REDACTED = '********';

/** The settings that a restore needs, and that the operator must therefore keep elsewhere. */
export const RECOVERY_KEYS = [
  'backup.repository',
  'backup.s3_endpoint',
  'backup.s3_region',
  'backup.s3_access_key_id',
  'backup.s3_secret_key',
  'backup.key',
];

export const sectionOf = (key: string) => key.slice(0, key.indexOf('.'));
export const nameOf = (key: string) => key.slice(key.lastIndexOf('.') + 1);
/** The ID of a setting's label, if it has one. That of its help has `-help` at the end. */
export const labelOf = (key: string) => `configuration-key-${key.replace(/[._]/g, '-')}`;
export const isSame = (one: unknown, other: unknown) =>
  JSON.stringify(one) === JSON.stringify(other);

export const valuesOf = (items: Setting[]): Values =>
  Object.fromEntries(items.map(({ key, value }) => [key, value]));

/** The settings with these keys, in that order. */
export const pick = ({ items }: Settings, keys: string[]) =>
  keys.flatMap((key) => items.filter((setting) => setting.key === key));

/** Whether each node still follows its own file, until an operator chooses one value. */
export const isUndecided = ({ comparison }: Settings, key: string) =>
  comparison.differences.some((one) => one.key === key && one.value === null);

/** Turns the content of a field into the value for a request. `null` restores the default. */
export function toRequest(setting: Declaration & { fields?: Declaration[] }, value: unknown) {
  if (setting.type === 'list' && Array.isArray(value)) {
    return value.map((line) => String(line).trim()).filter(Boolean);
  }
  if (setting.type === 'tables' && Array.isArray(value)) {
    return value.map((table: Values) => tableToRequest(setting.fields ?? [], table));
  }
  if (typeof value !== 'string' || setting.type === 'secret') return value;
  const text = value.trim();
  const mayBeEmpty = setting.type === 'text' && setting.default !== null;
  return text === '' && !mayBeEmpty ? null : text;
}

/** A member that is left out has its default. */
function tableToRequest(fields: Declaration[], table: Values): Values {
  const members = fields.map((field) => {
    const name = nameOf(field.key);
    return [name, toRequest(field, table[name])] as const;
  });
  return Object.fromEntries(members.filter(([, value]) => value != null));
}
