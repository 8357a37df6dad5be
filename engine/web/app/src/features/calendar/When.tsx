// The fields for the start and the end of an event.

import '@/dav/frame.css';
import { useT, type Translate } from '@/i18n';
import { Checkbox, DateField, Field, Select, type FieldProps, type FormState } from '@/ui';
import { useMemo, useRef } from 'react';
import * as T from './time';
import { wallsOf, type Values } from './values';

export type Part = { form: FormState<Values> };

export function TimeField(props: FieldProps<string>) {
  return (
    <Field required {...props}>
      {(control) => (
        <div className="input">
          <input
            {...control}
            type="time"
            value={props.value}
            onChange={({ target }) => props.onChange(target.value)}
          />
        </div>
      )}
    </Field>
  );
}

export function When({ form }: Part) {
  const t = useT();
  const { values } = form;
  const [from, to] = wallsOf(values);
  // The length outlasts the moments in which a date is half typed.
  const length = useRef(T.HOUR);
  if (to >= from) length.current = to - from;
  const moveStart = (name: 'startDay' | 'startTime') => (value: string) => {
    form.set(name, value);
    const end = wallsOf({ ...values, [name]: value })[0] + length.current;
    if (Number.isNaN(end)) return;
    form.set('endDay', T.isoDay(end - (values.allDay ? T.DAY : 0)));
    if (!values.allDay) form.set('endTime', T.isoClock(end));
  };
  const own = useRef(values.zone).current;
  const zones = useMemo(
    () =>
      [...new Set([own, 'UTC', ...Intl.supportedValuesOf('timeZone')])]
        .sort()
        .map((value) => ({ value, label: value.replaceAll('_', ' ') || t('calendar-floating') })),
    [own, t],
  );
  return (
    <>
      <div className="pim-fields">
        <DateField
          {...form.field('startDay')}
          label={t('calendar-start-day')}
          required
          onChange={moveStart('startDay')}
        />
        {!values.allDay && (
          <TimeField
            {...form.field('startTime')}
            label={t('calendar-start-time')}
            onChange={moveStart('startTime')}
          />
        )}
      </div>
      <div className="pim-fields">
        <DateField {...form.field('endDay')} label={t('calendar-end-day')} required />
        {!values.allDay && <TimeField {...form.field('endTime')} label={t('calendar-end-time')} />}
      </div>
      <Checkbox {...form.field('allDay')} label={t('calendar-all-day')} />
      {!values.allDay && (
        <Select {...form.field('zone')} label={t('calendar-zone')} options={zones} />
      )}
    </>
  );
}

export function timeErrors(t: Translate, values: Values) {
  const [from, to] = wallsOf(values);
  return {
    startDay: Number.isNaN(T.wallOf(values.startDay)) && t('field-invalid'),
    endDay: !(values.allDay ? to > from : to >= from) && t('calendar-ends-early'),
  };
}
