import { windowTitle } from '@/branding';
import { useT } from '@/i18n';
import { createContext, useContext, useEffect, useId, type ReactNode } from 'react';
import { Badge } from './display';
import { useReadOnly } from './readOnly';

interface Children {
  children?: ReactNode;
}

/** The level of the next heading. */
export const HeadingLevel = createContext(2);

function useTitle(title: string) {
  useEffect(() => {
    document.title = windowTitle(title);
  }, [title]);
}

/** A screen. `help` says in a sentence or two what it is for. */
export function Page(
  props: Children & { title: string; help?: ReactNode; badge?: ReactNode; actions?: ReactNode },
) {
  const [t, isReadOnly] = [useT(), useReadOnly()];
  useTitle(props.title);
  return (
    <div className="page">
      <div className="page-head">
        <div>
          <div className="row">
            <h1>{props.title}</h1>
            {props.badge}
            {isReadOnly && <Badge>{t('view-only')}</Badge>}
          </div>
          {props.help && <p className="muted">{props.help}</p>}
        </div>
        {props.actions && <div className="row">{props.actions}</div>}
      </div>
      {props.children}
    </div>
  );
}

/** A screen without navigation, such as the sign-in. */
export function PublicPage(props: Children & { title: string; help?: ReactNode; wide?: boolean }) {
  useTitle(props.title);
  return (
    <div className={`public-card stack${props.wide ? ' wide' : ''}`}>
      <div>
        <h1>{props.title}</h1>
        {props.help && <p className="muted">{props.help}</p>}
      </div>
      {props.children}
    </div>
  );
}

interface CardProps extends Children {
  title?: ReactNode;
  description?: ReactNode;
  actions?: ReactNode;
  footer?: ReactNode;
  /** Lets a table reach the edges. */
  flush?: boolean;
  tone?: 'danger';
}

export function Card({ title, description, actions, footer, flush, tone, children }: CardProps) {
  const level = useContext(HeadingLevel);
  const Heading = `h${level}` as 'h2';
  return (
    <section className={`card${tone ? ' danger' : ''}`}>
      {(title || description || actions) && (
        <div className="card-head">
          <div>
            {title && <Heading>{title}</Heading>}
            {description && <p className="muted">{description}</p>}
          </div>
          {actions && <div className="row">{actions}</div>}
        </div>
      )}
      {children && (
        <HeadingLevel value={title ? level + 1 : level}>
          <div className={flush ? 'card-flush' : 'card-body stack'}>{children}</div>
        </HeadingLevel>
      )}
      {footer && <div className="card-foot row">{footer}</div>}
    </section>
  );
}

export function Stack({ gap = 'm', children }: Children & { gap?: 's' | 'm' | 'l' }) {
  return <div className={`stack gap-${gap}`}>{children}</div>;
}

export function Row({ justify, children }: Children & { justify?: 'between' | 'end' }) {
  return <div className={`row ${justify ?? ''}`}>{children}</div>;
}

/** Equal columns, fewer of them on a narrow screen. */
export function Grid({ columns = 2, children }: Children & { columns?: 2 | 3 | 4 }) {
  return <div className={`grid columns-${columns}`}>{children}</div>;
}

export function Fieldset({
  legend,
  help,
  children,
}: Children & { legend: ReactNode; help?: ReactNode }) {
  const id = useId();
  return (
    <fieldset className="fieldset" aria-describedby={help ? id : undefined}>
      <legend>{legend}</legend>
      {help && (
        <p id={id} className="field-help">
          {help}
        </p>
      )}
      <div className="stack">{children}</div>
    </fieldset>
  );
}

export const Muted = ({ children }: Children) => <span className="muted">{children}</span>;
export const Code = ({ children }: Children) => <code>{children}</code>;
/** Text whose line breaks matter. Long lines wrap. */
export const Pre = ({ children }: Children) => <pre className="pre">{children}</pre>;
