// The link to the help of the present screen. The help page finds the section, so that no other
// screen has to load the table of sections.

import { useT } from '@/i18n';
import { useMatches } from '@tanstack/react-router';
import { CircleQuestionMark } from 'lucide-react';
import { useSearchParam } from './url';

/** Opens another tab, which leaves drafts and unsaved input alone. `withText` shows its name. */
export function HelpLink({ withText }: { withText?: boolean }) {
  const [name, [tab]] = [useT()('help-title'), useSearchParam('tab')];
  // The pattern of the path names no account or domain.
  const screen = useMatches().at(-1)?.staticData.screen?.path ?? '';
  if (screen === '/help') return null;
  return (
    <a
      className={`button ghost${withText ? '' : ' icon-only'}`}
      href={`/help?${new URLSearchParams({ screen, tab })}`}
      target="_blank"
      aria-label={name}
      title={name}
    >
      <CircleQuestionMark aria-hidden />
      {withText && name}
    </a>
  );
}
