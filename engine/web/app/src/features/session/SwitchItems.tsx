import { useGet, type Schemas } from '@/api';
import { path, signedIn } from '@/app';
import { useT } from '@/i18n';
import { MenuItem, MenuSection } from '@/ui';
import { ArrowLeftRight } from 'lucide-react';

/** The sign-in page switches, and asks for a code if the account needs one. */
export const switchTo = (username: string) => signedIn(path`/sign-in?account=${username}`);

/** The other accounts of the session, for the user menu. */
export default function SwitchItems() {
  const t = useT();
  const { data } = useGet('/session');
  const isOther = (one: Schemas['SessionAccount']) => one.username !== data?.username;
  const others = data?.accounts.filter(isOther) ?? [];
  if (others.length === 0) return null;
  return (
    <MenuSection title={t('links-switch-to')}>
      {others.map(({ username, address }) => (
        <MenuItem
          key={username}
          icon={ArrowLeftRight}
          label={address ?? username}
          onAction={() => switchTo(username)}
        />
      ))}
    </MenuSection>
  );
}
