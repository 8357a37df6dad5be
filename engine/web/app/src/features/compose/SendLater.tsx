import { useFormat, useT } from '@/i18n';
import { knownSession } from '@/jmap';
import { DateField, Dialog, Form, Menu, MenuItem, MenuSection, useForm } from '@/ui';
import { CalendarClock, ChevronDown } from 'lucide-react';
import { useState } from 'react';
import { clockTime, momentOf, usualTimes } from './times';

function TimeDialog({ onPick, onClose }: { onPick: (time: Date) => void; onClose: () => void }) {
  const [t, { timeZone }] = [useT(), useFormat()];
  const maxMs = (knownSession()?.maxDelayedSend ?? 0) * 1000;
  const form = useForm({
    initial: { time: usualTimes(Date.now(), timeZone).morning },
    guard: false,
    validate: ({ time }) => {
      const ahead = (momentOf(time, timeZone)?.getTime() ?? 0) - Date.now();
      const days = Math.floor(maxMs / 86_400_000);
      return { time: (ahead <= 0 || ahead > maxMs) && t('compose-time-range', { days }) };
    },
    submit: ({ time }) => momentOf(time, timeZone),
    onDone: (time) => (onClose(), time && onPick(time)),
  });
  return (
    <Dialog title={t('compose-send-later')} onClose={onClose}>
      <Form form={form} submit={t('compose-schedule')} onCancel={onClose}>
        <DateField
          {...form.field('time')}
          label={t('compose-time')}
          help={t('compose-time-help')}
          min={clockTime(Date.now(), timeZone)}
          time
          autoFocus
        />
      </Form>
    </Dialog>
  );
}

function UsualTimes({ onPick }: { onPick: (time: Date) => void }) {
  const [t, f] = [useT(), useFormat()];
  return Object.entries(usualTimes(Date.now(), f.timeZone)).map(([name, clock]) => {
    const time = momentOf(clock, f.timeZone);
    return (
      time && (
        <MenuItem key={name} label={t(`compose-at-${name}`)} onAction={() => onPick(time)}>
          <span className="menu-pair">
            {t(`compose-at-${name}`)}
            <span className="muted">{`${f.day(time)}, ${f.time(time)}`}</span>
          </span>
        </MenuItem>
      )
    );
  });
}

/** The menu beside Send. */
export function SendLater({ onPick }: { onPick: (time: Date) => void }) {
  const t = useT();
  const [isChoosing, setChoosing] = useState(false);
  return (
    <>
      <Menu
        className="button primary icon-only"
        label={t('compose-send-later')}
        trigger={<ChevronDown aria-hidden />}
      >
        <MenuSection title={t('compose-send-later')}>
          <UsualTimes onPick={onPick} />
        </MenuSection>
        <MenuSection>
          <MenuItem
            icon={CalendarClock}
            label={t('compose-pick-time')}
            onAction={() => setChoosing(true)}
          />
        </MenuSection>
      </Menu>
      {isChoosing && <TimeDialog onPick={onPick} onClose={() => setChoosing(false)} />}
    </>
  );
}
