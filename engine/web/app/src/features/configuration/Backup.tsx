// Sets up backups. A restore begins without the cluster's settings, so the operator must keep the
// repository's address, its credentials and the key elsewhere before they are saved.

import { api, call } from '@/api';
import { useT, type Translate } from '@/i18n';
import { Alert, Button, Checkbox, CopyButton, download, Fieldset, Row } from '@/ui';
import { Download, KeyRound } from 'lucide-react';
import { SetUp, type Draft } from './SetUp';
import { nameOf, pick, RECOVERY_KEYS, REDACTED, valuesOf, type Values } from './values';

const REPOSITORY = 'backup.repository';
const KEY = 'backup.key';
/** The field of the confirmation. It holds the text that was confirmed, so a later edit revokes it. */
const KEPT = 'kept';
const RECOVERY_FILE = 'backup-recovery.toml';

const applies = (key: string, values: Values) =>
  !key.startsWith('backup.s3_') || String(values[REPOSITORY]).trim().startsWith('s3://');

/** All values as they will be after saving. */
const resultOf = ({ settings, changes }: Draft) => ({ ...valuesOf(settings.items), ...changes });

function lacksKey(draft: Draft) {
  const values = resultOf(draft);
  return Boolean(values['backup.encrypt']) && !values[KEY] && !values['backup.key_file'];
}

function needsCopy(draft: Draft) {
  const isChanged = RECOVERY_KEYS.some((key) => key in draft.changes);
  return isChanged && Boolean(resultOf(draft)[REPOSITORY]) && !lacksKey(draft);
}

/** A settings file with what a restore needs. It names the secrets that the page does not have. */
function recoveryText(t: Translate, draft: Draft) {
  const values = resultOf(draft);
  const lines = [`# ${t('configuration-recovery-comment')}`, '[backup]'];
  for (const key of RECOVERY_KEYS.filter((one) => applies(one, values))) {
    const name = nameOf(key);
    const file = values[`${key}_file`];
    if (file) lines.push(`# ${t('configuration-recovery-in-file', { name, file: String(file) })}`);
    else if (values[key] === REDACTED)
      lines.push(`# ${t('configuration-recovery-kept', { name })}`);
    else if (values[key]) lines.push(`${name} = ${JSON.stringify(values[key])}`);
  }
  if (!values['backup.encrypt']) lines.push('encrypt = false');
  return `${lines.join('\n')}\n`;
}

function Recovery({ draft }: { draft: Draft }) {
  const t = useT();
  const { form } = draft;
  const text = recoveryText(t, draft);
  const isPartial = RECOVERY_KEYS.some((key) => resultOf(draft)[key] === REDACTED);
  return (
    <Fieldset legend={t('configuration-recovery')} help={t('configuration-recovery-help')}>
      {isPartial && <Alert>{t('configuration-recovery-partial')}</Alert>}
      <Row>
        <Button icon={Download} onPress={() => download(RECOVERY_FILE, text)}>
          {t('configuration-recovery-download')}
        </Button>
        <CopyButton text={text} label={t('configuration-recovery-copy')} />
      </Row>
      <Checkbox
        {...form.field(KEPT)}
        label={t('configuration-recovery-confirm')}
        value={form.values[KEPT] === text}
        onChange={(isKept) => form.set(KEPT, isKept ? text : undefined)}
      />
    </Fieldset>
  );
}

function KeyAndRecovery({ draft }: { draft: Draft }) {
  const t = useT();
  const { form, changes, settings } = draft;
  const [stored] = pick(settings, [KEY]);
  const generate = async () => {
    const { key } = await call(api.POST('/settings/backup-keys'), { refresh: false });
    form.set(KEY, key);
  };
  return (
    <>
      {stored.writable && lacksKey(draft) && (
        <Row>
          <Button icon={KeyRound} onPress={generate}>
            {t('configuration-backup-generate')}
          </Button>
        </Row>
      )}
      {stored.value === REDACTED && KEY in changes && changes[KEY] !== REDACTED && (
        <Alert tone="warning">{t('configuration-backup-new-key')}</Alert>
      )}
      {needsCopy(draft) && <Recovery draft={draft} />}
    </>
  );
}

export default function Backup() {
  const t = useT();
  const validate = (draft: Draft) => {
    const isKept = draft.form.values[KEPT] === recoveryText(t, draft);
    const isOn = Boolean(resultOf(draft)[REPOSITORY]);
    return {
      [KEY]: isOn && lacksKey(draft) && t('configuration-backup-key-needed'),
      [KEPT]: needsCopy(draft) && !isKept && t('configuration-recovery-needed'),
    };
  };
  const link = (
    <Button small to="/operator/backups">
      {t('backups-title')}
    </Button>
  );
  return (
    <SetUp
      service="backup"
      keys={RECOVERY_KEYS}
      applies={applies}
      link={link}
      more={(draft) => <KeyAndRecovery draft={draft} />}
      validate={validate}
    />
  );
}
