// The search field of the top bar. The script that finds and shows the results loads at first use.

import { loadAllMessages, useT } from '@/i18n';
import { Search as Magnifier } from 'lucide-react';
import { lazy, Suspense, useEffect, useRef, useState } from 'react';
import type { Place } from './Navigation';
import type { ResultsProps } from './SearchResults';

const Results = lazy(() =>
  Promise.all([import('./SearchResults'), loadAllMessages()]).then(
    ([results]) => results,
    // A script that does not load must not replace the screen with an error.
    () => ({ default: (_: ResultsProps) => <></> }),
  ),
);

export function Search({ place }: { place: Place }) {
  const t = useT();
  const input = useRef<HTMLInputElement>(null);
  const [text, setText] = useState('');
  const [isFocused, setFocused] = useState(false);
  useEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const isWanted = event.key === 'k' && (event.ctrlKey || event.metaKey);
      if (!isWanted || document.querySelector('.backdrop')) return;
      event.preventDefault();
      input.current?.select();
      input.current?.focus();
    };
    addEventListener('keydown', focus);
    return () => removeEventListener('keydown', focus);
  }, []);
  return (
    <div className="input top-search" role="search">
      <Magnifier aria-hidden />
      <input
        ref={input}
        role="combobox"
        aria-expanded={false}
        aria-autocomplete="list"
        aria-keyshortcuts="Control+K Meta+K"
        aria-label={t('search')}
        placeholder={t('search')}
        autoCapitalize="none"
        autoComplete="off"
        spellCheck={false}
        value={text}
        onChange={({ target }) => setText(target.value)}
        onFocus={() => setFocused(true)}
        onBlur={() => setFocused(false)}
      />
      <kbd aria-hidden>{navigator.userAgent.includes('Mac') ? '⌘' : t('keycap-control')} K</kbd>
      <Suspense>
        {isFocused && (
          <Results {...{ input, place }} text={text.trim()} onDone={() => setText('')} />
        )}
      </Suspense>
    </div>
  );
}
