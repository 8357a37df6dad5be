// The settings of the webmail. Each change is saved at once.

import { path, useAccess, useSearchParams } from '@/app';
import { Device } from '@/features/offline/Device';
import { useT } from '@/i18n';
import { sharedAccounts } from '@/jmap';
import { Button, Card, Grid, IconButton, Loaded, Page, Row, Select, Switch, toast } from '@/ui';
import { X } from 'lucide-react';
import { Identities } from './Identities';
import { Labels } from './Labels';
import { Notifications } from './Notifications';
import './settings.css';
import { getMailSettings, saveMailSettings, useMailSettingsQuery } from './settings';
import type { MailSettings } from './settings';
import { Teams, TeamSettings } from './TeamSettings';

const LAYOUTS = ['right', 'below', 'off'] as const;
const REMOTE_CHOICES = ['ask', 'contacts', 'always'] as const;
const READ_SECONDS = [0, 2, 5, 10];
const UNDO_SECONDS = [0, 5, 10, 20, 30];

/** The usual choices, and the one that another client may have made. */
const including = (choices: number[], value: number | null) =>
  [...new Set([...choices, value ?? 0])].sort((a, b) => a - b);

function useSave() {
  const t = useT();
  return async (change: Partial<MailSettings>) => {
    await saveMailSettings(change);
    toast(t('saved'));
  };
}

function Reading({ settings }: { settings: MailSettings }) {
  const [t, save] = [useT(), useSave()];
  const delays = including(READ_SECONDS, settings.markReadSeconds).map((count) => ({
    value: String(count),
    label: t('mail-settings-read-after', { count }),
  }));
  return (
    <Card title={t('mail-settings-reading')}>
      <Grid>
        <Select
          label={t('mail-settings-layout')}
          value={settings.layout}
          options={LAYOUTS.map((value) => ({ value, label: t(`mail-settings-layout-${value}`) }))}
          onChange={(layout) => save({ layout })}
        />
        <Select
          label={t('mail-settings-read')}
          value={String(settings.markReadSeconds ?? 'never')}
          options={[...delays, { value: 'never', label: t('mail-settings-read-never') }]}
          onChange={(text) => save({ markReadSeconds: text === 'never' ? null : Number(text) })}
        />
      </Grid>
      <Switch
        label={t('mail-settings-conversations')}
        help={t('mail-settings-conversations-help')}
        value={settings.conversations}
        onChange={(conversations) => save({ conversations })}
      />
      <Notifications
        isOn={settings.notifications}
        save={(notifications) => save({ notifications })}
      />
      <Switch
        label={t('mail-settings-trash')}
        help={t('mail-settings-trash-help')}
        value={settings.emptyTrashAtSignOut}
        onChange={(emptyTrashAtSignOut) => save({ emptyTrashAtSignOut })}
      />
    </Card>
  );
}

function Writing({ settings }: { settings: MailSettings }) {
  const [t, save] = [useT(), useSave()];
  return (
    <Card title={t('mail-settings-writing')}>
      <Grid>
        <Select
          label={t('mail-settings-undo')}
          help={t('mail-settings-undo-help')}
          value={String(settings.undoSeconds)}
          options={including(UNDO_SECONDS, settings.undoSeconds).map((count) => ({
            value: String(count),
            label: t('mail-settings-undo-for', { count }),
          }))}
          onChange={(text) => save({ undoSeconds: Number(text) })}
        />
        <Select
          label={t('mail-settings-format')}
          value={settings.composeHtml ? 'html' : 'text'}
          options={[
            { value: 'html', label: t('mail-settings-format-html') },
            { value: 'text', label: t('mail-settings-format-text') },
          ]}
          onChange={(format) => save({ composeHtml: format === 'html' })}
        />
      </Grid>
    </Card>
  );
}

function Senders({ senders }: { senders: string[] }) {
  const t = useT();
  const remove = async (name: string) => {
    await saveMailSettings({ remoteContentSenders: senders.filter((other) => other !== name) });
    const undo = async () => {
      const { remoteContentSenders: now } = await getMailSettings();
      await saveMailSettings({ remoteContentSenders: [...new Set([...now, name])] });
    };
    toast(t('mail-settings-sender-removed', { name }), { undo });
  };
  return (
    <>
      <p className="muted">
        {t(senders.length === 0 ? 'mail-settings-no-senders' : 'mail-settings-senders')}
      </p>
      {senders.length > 0 && (
        <Row>
          {senders.toSorted().map((name) => (
            <span key={name} className="chip">
              {name}
              <IconButton
                icon={X}
                label={t('remove-entry', { name })}
                onPress={() => remove(name)}
              />
            </span>
          ))}
        </Row>
      )}
    </>
  );
}

function RemoteImages({ settings }: { settings: MailSettings }) {
  const [t, save] = [useT(), useSave()];
  return (
    <Card title={t('mail-settings-remote')} description={t('mail-settings-remote-help')}>
      <Grid>
        <Select
          label={t('mail-settings-remote-load')}
          help={t('mail-settings-remote-never')}
          value={settings.remoteContent}
          options={REMOTE_CHOICES.map((value) => ({
            value,
            label: t(`mail-settings-remote-${value}`),
          }))}
          onChange={(remoteContent) => save({ remoteContent })}
        />
      </Grid>
      {settings.remoteContent !== 'always' && <Senders senders={settings.remoteContentSenders} />}
    </Card>
  );
}

export default function SettingsScreen() {
  const [{ team: account = '' }] = useSearchParams();
  const team = sharedAccounts.use()?.get(account);
  return team?.isTeam ? <TeamSettings account={account} address={team.name} /> : <OwnSettings />;
}

function OwnSettings() {
  const [t, query, { account }] = [useT(), useMailSettingsQuery(), useAccess()];
  const actions = (
    <>
      <Button to={path`/accounts/${account}/rules`}>{t('mail-settings-rules')}</Button>
      <Button to={path`/accounts/${account}/auto-replies`}>{t('mail-settings-away')}</Button>
    </>
  );
  return (
    <Page title={t('mail-settings-title')} help={t('mail-settings-help')} actions={actions}>
      <Identities />
      <Teams />
      <Loaded query={query}>
        {(settings) => (
          <>
            <Reading settings={settings} />
            <Writing settings={settings} />
            <Labels labels={settings.labels} />
            <RemoteImages settings={settings} />
          </>
        )}
      </Loaded>
      <Device />
    </Page>
  );
}
