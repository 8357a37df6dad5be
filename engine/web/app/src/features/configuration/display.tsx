// Shows declarations, values and the differences between the nodes.

import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Badge, Code, Muted, type Tone } from '@/ui';
import './configuration.css';
import { isSame, REDACTED, type Setting, type Settings, type Values } from './values';

const ORIGIN_TONES: Record<Setting['origin'], Tone> = {
  default: 'neutral',
  cluster: 'success',
  files: 'info',
  node: 'info',
};

/** A text of the server, which is in English and has code between backticks. */
export function ServerText({ text }: { text: string }) {
  const parts = text.split('`');
  return (
    <span lang="en">
      {parts.map((part, index) => (index % 2 === 1 ? <Code key={index}>{part}</Code> : part))}
    </span>
  );
}

const isEmpty = (value: unknown) => value == null || value === '' || isSame(value, []);

/** `unset` is the text for `null`. */
export function Value({ value, unset }: { value: unknown; unset?: string }) {
  const t = useT();
  if (value === null && unset) return <Muted>{unset}</Muted>;
  if (isEmpty(value)) return <Muted>{t('configuration-empty')}</Muted>;
  if (value === REDACTED) return <Muted>{t('configuration-secret-set')}</Muted>;
  if (Array.isArray(value)) {
    return (
      <ul className="setting-list">
        {value.map((entry, index) => (
          <li key={index}>
            <Value value={entry} />
          </li>
        ))}
      </ul>
    );
  }
  if (typeof value !== 'object') return <Code>{String(value)}</Code>;
  const members = Object.entries(value as Values).filter(([, member]) => !isEmpty(member));
  const text = members.map(([name, member]) => `${name} = ${JSON.stringify(member)}`);
  return <Code>{text.join(', ')}</Code>;
}

export function Origin({ setting: { origin }, node }: { setting: Setting; node: number }) {
  const t = useT();
  return <Badge tone={ORIGIN_TONES[origin]}>{t(`configuration-origin-${origin}`, { node })}</Badge>;
}

/** Returns the message that says why a setting cannot be changed here, if it cannot. */
export function lockOf({ writable, shared }: Setting, { version }: Settings) {
  if (writable) return undefined;
  if (!shared) return 'configuration-locked-node';
  return version === 0 ? 'configuration-locked-upgrade' : 'configuration-locked-files';
}

function Difference({ difference }: { difference: Schemas['SettingDifference'] }) {
  const t = useT();
  const { key, value, files } = difference;
  return (
    <Alert tone="warning" title={t('configuration-differs', { key })}>
      {t(value === null ? 'configuration-differs-own' : 'configuration-differs-shared')}
      {files.map((file) => (
        <div key={file.node}>
          {t('configuration-on-node', { node: file.node })}{' '}
          <Value value={file.value} unset={t('configuration-not-in-file')} />
        </div>
      ))}
    </Alert>
  );
}

function Notes(props: { tone: Tone; title: string; notes: Schemas['NodeNote'][] }) {
  const t = useT();
  if (props.notes.length === 0) return null;
  return (
    <Alert tone={props.tone} title={props.title}>
      {props.notes.map(({ node, text }, index) => (
        <div key={index}>
          {t('configuration-on-node', { node })} <ServerText text={text} />
        </div>
      ))}
    </Alert>
  );
}

/** What keeps the nodes from having the same settings. `keys` narrows the differences. */
export function Comparison({ settings, keys }: { settings: Settings; keys?: string[] }) {
  const [t, f] = [useT(), useFormat()];
  const { differences, problems, pending_restart, silent } = settings.comparison;
  return (
    <>
      {settings.version === 0 && <Alert>{t('error-settings-not-shared-yet')}</Alert>}
      <Notes tone="warning" title={t('configuration-problems')} notes={problems} />
      {differences
        .filter(({ key }) => keys?.includes(key) ?? true)
        .map((difference) => (
          <Difference key={difference.key} difference={difference} />
        ))}
      {!keys && <Notes tone="info" title={t('configuration-restart')} notes={pending_restart} />}
      {silent.length > 0 && (
        <Alert>
          {t('configuration-silent', { count: silent.length, nodes: f.list(silent.map(String)) })}
        </Alert>
      )}
    </>
  );
}
