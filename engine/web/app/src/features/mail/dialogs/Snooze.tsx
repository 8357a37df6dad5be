import { useFormat, useT } from '@/i18n';
import { DateField, Dialog, Form, Muted, useForm } from '@/ui';
import { snooze, start } from '../actions';
import { closeDialog, useView, type Target } from '../view';

const [MORNING, EVENING, LATER_HOURS] = [8, 18, 3];
const [MONDAY, SATURDAY] = [1, 6];

/** The times to choose from, by the clock of this device. */
function timesFrom(now: Date) {
  const at = (days: number, hour: number) =>
    new Date(now.getFullYear(), now.getMonth(), now.getDate() + days, hour);
  const next = (weekday: number) => at(((weekday - now.getDay() + 6) % 7) + 1, MORNING);
  const times = {
    later: at(0, now.getHours() + LATER_HOURS),
    evening: at(0, EVENING),
    tomorrow: at(1, MORNING),
    weekend: next(SATURDAY),
    week: next(MONDAY),
  };
  return Object.entries(times).filter(([, time]) => time > now);
}

export function SnoozeDialog({ target }: { target: Target }) {
  const [t, f, view] = [useT(), useFormat(), useView()];
  const choose = (until: Date) => {
    closeDialog();
    start(() => snooze(view, target, until));
  };
  const form = useForm({
    initial: { until: '' },
    guard: false,
    validate: ({ until }) => ({ until: new Date(until) <= new Date() && t('wm-snooze-past') }),
    submit: ({ until }) => choose(new Date(until)),
  });
  return (
    <Dialog title={t('wm-snoozed-until')} onClose={closeDialog}>
      <div className="wm-choices">
        {timesFrom(new Date()).map(([name, time], index) => (
          <button key={name} type="button" autoFocus={index === 0} onClick={() => choose(time)}>
            <span className="spacer">{t(`wm-until-${name}`)}</span>
            <Muted>
              {f.day(time)}, {f.time(time)}
            </Muted>
          </button>
        ))}
      </div>
      <Form form={form} submit={t('wm-snooze')} onCancel={closeDialog}>
        <DateField
          {...form.field('until')}
          label={t('wm-until-other')}
          help={t('wm-snooze-help')}
          time
          required
        />
      </Form>
    </Dialog>
  );
}
