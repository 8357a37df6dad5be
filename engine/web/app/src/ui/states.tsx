import { ApiError } from '@/api';
import { errorText, useT } from '@/i18n';
import {
  CircleAlert,
  CircleCheck,
  Inbox,
  Info,
  TriangleAlert,
  type LucideIcon,
} from 'lucide-react';
import type { ReactNode } from 'react';
import { Button } from './Button';
import type { Tone } from './overlays';

export const TONE_ICONS: Record<Tone, LucideIcon> = {
  neutral: Info,
  info: Info,
  success: CircleCheck,
  warning: TriangleAlert,
  danger: CircleAlert,
};

export function Alert(props: {
  tone?: Tone;
  title?: ReactNode;
  action?: ReactNode;
  children?: ReactNode;
}) {
  const { tone = 'info', title, action, children } = props;
  const Icon = TONE_ICONS[tone];
  return (
    <div className={`alert tone-${tone}`} role={tone === 'danger' ? 'alert' : undefined}>
      <Icon aria-hidden />
      <div className="alert-text">
        {title && <strong>{title}</strong>}
        {children && <div>{children}</div>}
      </div>
      {action}
    </div>
  );
}

/** Stands in for an empty list, and says what to do next. */
export function Empty(props: {
  icon?: LucideIcon;
  title: string;
  action?: ReactNode;
  children?: ReactNode;
}) {
  const { icon: Icon = Inbox, title, action, children } = props;
  return (
    <div className="empty">
      <span className="empty-icon">
        <Icon aria-hidden />
      </span>
      <strong>{title}</strong>
      {children && <div className="muted">{children}</div>}
      {action && <div className="row">{action}</div>}
    </div>
  );
}

export function Skeleton() {
  const t = useT();
  return (
    <div className="skeleton" role="progressbar" aria-label={t('loading')} aria-busy>
      <span />
      <span />
      <span />
    </div>
  );
}

export function LoadError({ error, retry }: { error: unknown; retry: () => unknown }) {
  const t = useT();
  const action = (
    <Button small reads onPress={retry}>
      {t('retry')}
    </Button>
  );
  return (
    <Alert tone="danger" action={action}>
      {errorText(error)}
    </Alert>
  );
}

interface Query<T> {
  data: T | undefined;
  error: unknown;
  refetch: () => unknown;
}

/** Shows the result of a query. If a later read fails, the old result and its forms stay. */
export function Loaded<T>({
  query,
  children,
}: {
  query: Query<T>;
  children: (data: T) => ReactNode;
}) {
  const { data, error } = query;
  if (data === undefined && !error) return <Skeleton />;
  // What the user has just deleted needs no error while the page moves on.
  const gone = data !== undefined && error instanceof ApiError && error.status === 404;
  return (
    <>
      {Boolean(error) && !gone && <LoadError error={error} retry={() => query.refetch()} />}
      {data !== undefined && children(data)}
    </>
  );
}
