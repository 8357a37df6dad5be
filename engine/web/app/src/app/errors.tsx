import { useT } from '@/i18n';
import { Button, Card, Empty, Page } from '@/ui';
import { Compass, Lock, TriangleAlert, type LucideIcon } from 'lucide-react';

function Problem({ id, icon, reload }: { id: string; icon: LucideIcon; reload?: boolean }) {
  const t = useT();
  const action = reload ? (
    <Button onPress={() => location.reload()}>{t('reload')}</Button>
  ) : (
    <Button to="/">{t('go-home')}</Button>
  );
  return (
    <Page title={t(`${id}-title`)}>
      <Card>
        <Empty icon={icon} title={t(`${id}-text`)} action={action}>
          {t(`${id}-help`)}
        </Empty>
      </Card>
    </Page>
  );
}

export const NotFound = () => <Problem id="not-found" icon={Compass} />;
export const Forbidden = () => <Problem id="forbidden" icon={Lock} />;
/** Also shown if a screen's script is gone because the server was upgraded. */
export const Crashed = () => <Problem id="crashed" icon={TriangleAlert} reload />;
