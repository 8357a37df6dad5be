// Guesses the meaning of the columns of a CSV file. The headings of Outlook, Google and Thunderbird
// are known in English and French. The user corrects the rest.

import { fold } from '@/i18n';
import { entries } from './vcard';

/** The headings of each field, after `keyOf`. The first match counts. */
const HEADINGS = {
  name: /^(name|(display|full) name|nom (complet|a afficher))$/,
  skip: /( type| label|formatted|display name)$|^(type de|nom complet de) |^(gender|priority|private|sensitivity|photo|initials|sexe|priorite|prive|critere de diffusion|initiales)$/,
  prefix: /^((name )?prefix|civilite)$/,
  given: /^((first|given) ?name|prenom)$/,
  middle: /^((middle|additional) name|deuxieme prenom)$/,
  family: /^((last|family|sur) ?name|nom( de famille)?)$/,
  suffix: /^(name )?suffixe?$/,
  nickname: /^(nickname|surnom)$/,
  'phonetic-given': /^(phonetic first name|given (name )?yomi)$/,
  'phonetic-middle': /^(phonetic middle name|additional name yomi)$/,
  'phonetic-family': /^(phonetic last name|(family |sur)name yomi)$/,
  organization: /^(company|organi[sz]ation( name| 1 - name)?|societe|entreprise)$/,
  department: /^((organization (1 - )?)?department|service)$/,
  title: /^((job |organization (1 - )?)?title|titre|profession|fonction)$/,
  emails: /\be-?mail|messagerie|courriel|adresse electronique/,
  phones: /phone\d*\b|\b(tel|fax|mobile|cell|portable|pager|telecopie)\b/,
  links: /web ?(page|site)|(page|site) web|^url$/,
  street:
    /\bstreet|^rue\b|extended address$|^((home|work) )?address( 2)?$|^adresse( privee| professionnelle)?( 2)?$/,
  city: /\bcity\b|^ville\b/,
  country: /\bcountry\b|^pays\b(?!\/etat)/,
  region: /\b(state|county|province|region|etat)\b/,
  code: /post(al)? ?code|\bzip|code postal/,
  birthday: /^(birthday|date of birth|anniversaire|date de naissance)$/,
  year: /^(birth year|annee de naissance)$/,
  month: /^(birth month|mois( de naissance)?)$/,
  day: /^(birth day|jour( de naissance)?)$/,
  groups: /^(labels|categories|groupe?s|group membership)$/,
  note: /^notes?$/,
};
const KINDS = {
  fax: /fax|telecopie/,
  cell: /mobile|cell|portable/,
  home: /home|domicile|personnel|prive/,
  work: /work|business|company|bureau|professionnel|societe/,
};

export type Field = keyof typeof HEADINGS;
export const FIELDS = Object.keys(HEADINGS) as Field[];
/** In the order of `Entry.parts`. */
export const ADDRESS_PARTS: Field[] = ['street', 'city', 'region', 'code', 'country'];

export interface Column {
  field: Field;
  /** One of `kindsOf(field)`. */
  kind: string;
}

export interface Mapping {
  hasHeadings: boolean;
  /** Whether `04/05/1985` is in May. */
  isDayFirst: boolean;
  columns: Column[];
}

export const SHORT_DATE = /^(\d\d?)[/.-](\d\d?)[/.-](\d{4}|\d\d)(?: [\d:]+)?$/;
export const keyOf = (heading: string) =>
  fold(heading)
    .replace(/[\s_]+/g, ' ')
    .trim();
export const isEmail = (text: string) => /^[^\s@]+@[^\s@]+$/.test(text);
export const kindIn = (key: string) => entries(KINDS).find(([, form]) => form.test(key))?.[0] ?? '';

export function kindsOf(field: Field) {
  if (field === 'phones') return ['', 'cell', 'home', 'work', 'fax'];
  return ['emails', 'links', ...ADDRESS_PARTS].includes(field) ? ['', 'home', 'work'] : [''];
}

/** A cell without the apostrophe that guards against a formula, and without Outlook's empty date. */
export const valueOf = (cell = '') => cell.trim().replace(/^'(?=[=+\-@])|^0+[/.]0+[/.]0+$/, '');

/** A day above 12 shows the order. Without one, the heading's language or the browser's decides. */
function guessDayFirst(dates: string[], key = '') {
  const all = dates.map((date) => SHORT_DATE.exec(date));
  const above = (index: number) => all.filter((match) => Number(match?.[index]) > 12).length;
  if (above(1) !== above(2)) return above(1) > above(2);
  const local = new Intl.DateTimeFormat().formatToParts();
  return /anniversaire|naissance/.test(key) || local[0].type === 'day';
}

export function guessMapping(
  table: string[][],
  hasHeadings = !table[0]?.map(valueOf).some(isEmail),
): Mapping {
  const rows = table.slice(Number(hasHeadings));
  const length = table.reduce((most, row) => Math.max(most, row.length), 0);
  const keys = Array.from({ length }, (_, index) => keyOf((hasHeadings && table[0][index]) || ''));
  const valuesAt = (index: number) => rows.map((row) => valueOf(row[index])).filter(Boolean);
  const fields = keys.map((key, index) => {
    const [known, values] = [FIELDS.find((field) => HEADINGS[field].test(key)), valuesAt(index)];
    return known ?? (values.length > 0 && values.every(isEmail) ? 'emails' : 'note');
  });
  // Outlook's "Title" is Mr or Dr. In French, the job title has the same heading and comes later.
  const title = keys.findIndex((key) => key === 'title' || key === 'titre');
  const hasJob = fields.some((field, index) => field === 'title' && index !== title);
  if (title >= 0 && (hasJob || title < fields.indexOf('given'))) fields[title] = 'prefix';
  const columns: Column[] = [];
  fields.forEach((field, index) => {
    // Thunderbird in French says only in the street's heading which address a city belongs to.
    const continues =
      ADDRESS_PARTS.indexOf(field) > 0 &&
      ADDRESS_PARTS.includes(fields[index - 1]) &&
      !/other|autre/.test(keys[index]);
    const kind = kindIn(keys[index]) || (continues ? columns[index - 1].kind : '');
    columns.push({ field, kind: kindsOf(field).includes(kind) ? kind : '' });
  });
  const dates = rows.flat().filter((cell) => SHORT_DATE.test(cell));
  return {
    hasHeadings,
    columns,
    isDayFirst: guessDayFirst(dates, keys[fields.indexOf('birthday')]),
  };
}
