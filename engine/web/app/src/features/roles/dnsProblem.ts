import type { Schemas } from '@/api';
import { phrase } from '@/features/phrases/phrase';
import { translateOr } from '@/i18n';

/** Says what is wrong with a DNS record, and how to correct it. */
export const dnsProblemText = ({ code, values, detail, message, fix }: Schemas['DnsProblem']) =>
  translateOr(`dns-problem-${code}`, `${message} ${fix}`, {
    ...values,
    detail: phrase(detail ?? ''),
  });
