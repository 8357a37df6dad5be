import { toDate, useFormat, useT, type Moment } from '@/i18n';
import { Check, Copy } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { Button } from './Button';
import { Link } from './Link';
import type { Tone } from './overlays';

const COPIED_MS = 2000;

export function Badge({ tone = 'neutral', children }: { tone?: Tone; children: ReactNode }) {
  return <span className={`badge tone-${tone}`}>{children}</span>;
}

interface MeterProps {
  label: string;
  value: number;
  /** Null if there is no limit. */
  max: number | null | undefined;
  /** Replaces "3 of 10". */
  text?: ReactNode;
  /** A meter shows its label, except in a table or in `Details`. */
  hideLabel?: boolean;
  /** Adds the percentage beside the bar. */
  percent?: boolean;
}

export function Meter({ label, value, max, text, hideLabel, percent }: MeterProps) {
  const [t, f] = [useT(), useFormat()];
  const share = max ? Math.min(1, value / max) : 0;
  const tone = share >= 0.95 ? 'danger' : share >= 0.8 ? 'warning' : 'info';
  const used = f.number(value);
  return (
    <div className={`meter tone-${tone}`}>
      <div className="meter-text">
        {!hideLabel && <span className="meter-label">{label}</span>}
        <span>{text ?? (max == null ? used : t('used-of', { used, total: f.number(max) }))}</span>
      </div>
      {max != null && (
        <div className="meter-line">
          <div
            className="meter-bar"
            role="meter"
            aria-label={label}
            aria-valuenow={Math.round(share * 100)}
          >
            <span style={{ width: `${value > 0 ? Math.max(1.5, share * 100) : 0}%` }} />
          </div>
          {percent && max > 0 && <span className="muted">{f.percent(value / max)}</span>}
        </div>
      )}
    </div>
  );
}

export function Stat(props: {
  label: string;
  value: ReactNode;
  hint?: ReactNode;
  tone?: Tone;
  to?: string;
}) {
  const className = `stat${props.tone ? ` toned tone-${props.tone}` : ''}`;
  const content = (
    <>
      <div className="muted">{props.label}</div>
      <div className="stat-value">{props.value}</div>
      {props.hint && <div className="stat-hint muted">{props.hint}</div>}
    </>
  );
  if (!props.to) return <div className={className}>{content}</div>;
  return (
    <Link className={className} to={props.to}>
      {content}
    </Link>
  );
}

/** Pairs of a name and a value. Entries that are false or null are left out. */
export function Details({ items }: { items: (readonly ReactNode[] | false | null | undefined)[] }) {
  return (
    <dl className="details">
      {items.map(
        (item, index) =>
          item && (
            <div key={index}>
              <dt>{item[0]}</dt>
              <dd>{item[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

export function Time({
  value,
  relative,
}: {
  value: Moment | null | undefined;
  relative?: boolean;
}) {
  const [t, f] = [useT(), useFormat()];
  if (value == null) return <span className="muted">{t('never')}</span>;
  return (
    <time
      dateTime={toDate(value).toJSON()}
      title={relative ? f.dateTime(value) : f.relative(value)}
    >
      {relative ? f.relative(value) : f.dateTime(value)}
    </time>
  );
}

/** `label` is the accessible name, such as "Copy the MX record". */
export function CopyButton({ text, label }: { text: string; label?: string }) {
  const t = useT();
  const [copied, setCopied] = useState(false);
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(text);
    } catch {
      throw new Error(t('copy-failed'));
    }
    setCopied(true);
    setTimeout(() => setCopied(false), COPIED_MS);
  };
  const name = copied ? t('copied') : (label ?? t('copy'));
  return (
    <Button variant="ghost" small reads icon={copied ? Check : Copy} label={name} onPress={copy} />
  );
}

export function Copyable({ text, label }: { text: string; label?: string }) {
  return (
    <span className="copyable">
      <code>{text}</code>
      <CopyButton text={text} label={label} />
    </span>
  );
}

/** A secret that the server will not show again. */
export function Secret({ label, value }: { label: string; value: string }) {
  const t = useT();
  return (
    <div className="secret" role="group" aria-label={label}>
      <strong>{label}</strong>
      <Copyable text={value} />
      <p>{t('shown-once')}</p>
    </div>
  );
}
