// The help for users. `/help?screen=PATH&tab=ID` leads to the section that `sections.ts` names.

import { useBranding, useNavigate, useSearchParams } from '@/app';
import { loadSources, useLanguage, useT, type Language } from '@/i18n';
import { Link, PublicPage } from '@/ui';
import { useLocation } from '@tanstack/react-router';
import { use, useEffect } from 'react';
import './help.css';
import { sectionOf } from './sections';
import { merge, pieces, type Chapter, type Section } from './text';

const loaded: Partial<Record<Language, Promise<Chapter[]>>> = {};
const load = (language: Language) =>
  (loaded[language] ??= loadSources(language, 'help').then(({ english, own }) =>
    merge([...english, ...own]),
  ));

function Text({ text, sections }: { text: string; sections: Section[] }) {
  const t = useT();
  return pieces(text).map(({ kind, value }, index) => {
    if (kind === 'text') return value;
    if (kind === 'label') return <strong key={index}>{t(value)}</strong>;
    if (kind === 'code') return <code key={index}>{value}</code>;
    return (
      <a key={index} href={`#${value}`}>
        {sections.find(({ id }) => id === value)?.title}
      </a>
    );
  });
}

function Contents({ chapters }: { chapters: Chapter[] }) {
  const t = useT();
  return (
    <nav id="contents" className="help-contents" aria-label={t('help-contents')} tabIndex={-1}>
      {chapters.map(({ id, title, sections }) => (
        <div key={id}>
          <strong>{title}</strong>
          <ul>
            {sections.map((section) => (
              <li key={section.id}>
                <a href={`#${section.id}`}>{section.title}</a>
              </li>
            ))}
          </ul>
        </div>
      ))}
    </nav>
  );
}

/** Brings the section that the URL asks for into view, and returns its ID. */
function useAnchor(chapters: Chapter[]) {
  const [[{ screen, tab }], { hash }, navigate] = [useSearchParams(), useLocation(), useNavigate()];
  const asked = sectionOf(screen, tab);
  useEffect(() => {
    if (asked && !hash) return void navigate(`/help#${asked}`, { replace: true });
    // The text arrives after the browser has looked for the anchor.
    const target = document.getElementById(hash);
    target?.scrollIntoView();
    target?.focus({ preventScroll: true });
  }, [asked, hash, chapters]);
  return hash;
}

export default function Help() {
  const [t, language, { name, help_url }] = [useT(), useLanguage(), useBranding()];
  const chapters = use(load(language));
  const all = chapters.flatMap(({ sections }) => sections);
  const current = useAnchor(chapters);
  return (
    <PublicPage wide title={t('help-title')} help={t('help-intro')}>
      <div className="help-bar">
        <a className="button secondary" href="#contents">
          {t('help-contents')}
        </a>
        {help_url && (
          <a className="button primary" href={help_url} rel="noreferrer">
            <span>{t('branding-help', { name })}</span>
          </a>
        )}
      </div>
      <Contents chapters={chapters} />
      <p>
        <Link to="/">{t('go-home')}</Link>
      </p>
      {chapters.map((chapter) => (
        <div key={chapter.id} id={chapter.id} className="help-chapter">
          <h2>{chapter.title}</h2>
          {chapter.sections.map(({ id, title, blocks }) => (
            <section key={id} id={id} className={id === current ? 'current' : ''} tabIndex={-1}>
              <h3>{title}</h3>
              {blocks.map((block, index) =>
                typeof block === 'string' ? (
                  <p key={index}>
                    <Text text={block} sections={all} />
                  </p>
                ) : (
                  <ol key={index}>
                    {block.map((step) => (
                      <li key={step}>
                        <Text text={step} sections={all} />
                      </li>
                    ))}
                  </ol>
                ),
              )}
            </section>
          ))}
        </div>
      ))}
    </PublicPage>
  );
}
