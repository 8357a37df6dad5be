import { useT } from '@/i18n';
import { ActionMenu, Button } from '@/ui';
import { start } from './actions';
import { commandsFor } from './commands';
import { useView, type Target } from './view';

/** The actions on a target: `buttons` of them as buttons, `worded` of those with their names. */
export function ActionBar(props: { target: Target; buttons: number; worded?: number }) {
  const { target, buttons, worded = 0 } = props;
  const [t, view] = [useT(), useView()];
  const all = Object.entries(commandsFor(view, target)).filter(([, one]) => !one.hidden);
  return (
    <>
      {all.slice(0, buttons).map(([name, { label, icon, onAction }], index) => (
        <Button
          key={name}
          variant="ghost"
          icon={icon}
          label={label}
          onPress={() => start(onAction)}
        >
          {index < worded ? label : undefined}
        </Button>
      ))}
      <ActionMenu label={t('wm-more')} items={all.slice(buttons).map(([, one]) => one)} />
    </>
  );
}
