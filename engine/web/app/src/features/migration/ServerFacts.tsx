import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Badge, Details } from '@/ui';
import { DEFAULT_LOGIN_FORMAT, SERVICES, type Server } from './shared';

interface FactsProps {
  server: Server;
  /** The results of a test of its services. */
  checks?: Schemas['OldServerCheck'][];
}

export function ServerFacts({ server, checks = [] }: FactsProps) {
  const t = useT();
  const { exclude = [], map = [] } = server.folders;
  const line = (name: string, text: string) => {
    const check = checks.find(({ service }) => service === name);
    return [
      t(`migration-service-${name}`),
      <div key={name}>
        {text} {check && !check.error && <Badge tone="success">{t('migration-works')}</Badge>}
        {check?.error && <Alert tone="danger">{check.error}</Alert>}
      </div>,
    ];
  };
  const describe = (one?: Schemas['OldService'] | null) =>
    one
      ? `${one.port}, ${t(one.security === 'none' ? 'migration-plain' : `mail-import-security-${one.security}`)}`
      : t('migration-service-off');
  return (
    <Details
      items={[
        [t('migration-host'), server.host],
        ...SERVICES.map((name) => line(name, describe(server[name]))),
        line('smtp', `${server.smtp_host}, ${server.smtp_port}`),
        [t('migration-service-dav'), server.dav_url ?? t('none')],
        [t('mail-import-master'), server.master ?? t('none')],
        [t('migration-login-format'), server.login_format ?? DEFAULT_LOGIN_FORMAT],
        exclude.length > 0 && [t('migration-exclude'), exclude.join(', ')],
        map.length > 0 && [
          t('migration-map'),
          map.map(({ from, to }) => `${from} → ${to}`).join(', '),
        ],
        [t('migration-split'), t(server.split_delivery ? 'yes' : 'no')],
      ]}
    />
  );
}
