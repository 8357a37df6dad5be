import type { Schemas } from '@/api';
import { LANGUAGE_OPTIONS, useT } from '@/i18n';
import { Select, type FieldProps } from '@/ui';

type Choice = Schemas['PreferredLanguage'] | '';

/** The language of a domain's service mail. The empty value leaves it to the parent or the server. */
export function LanguageField(props: Omit<FieldProps<Choice>, 'label'>) {
  const t = useT();
  return (
    <Select
      {...props}
      label={t('language')}
      help={t('domains-language-of-mail')}
      options={[...LANGUAGE_OPTIONS, { value: '', label: t('domains-language-default') }]}
    />
  );
}
