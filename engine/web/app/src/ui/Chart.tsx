import { useFormat, useT } from '@/i18n';
import { lazy, Suspense, useState } from 'react';
import { Table } from './Table';

const Plot = lazy(() => import('./Plot'));

export interface ChartProps {
  title: string;
  /** Seconds since 1970, ascending. */
  times: number[];
  /** At most five. Null is a gap. */
  series: { label: string; values: (number | null)[] }[];
  format?: (value: number) => string;
  /** Whether each time is the start of a day in UTC. */
  daily?: boolean;
  bars?: boolean;
}

/** A time series, with the same figures as a table for those who cannot see it. */
export function Chart(props: ChartProps) {
  const { title, times, series, daily } = props;
  const [t, f] = [useT(), useFormat()];
  const [pointed, setPointed] = useState<number | null>(null);
  const [open, setOpen] = useState(false);
  const format = props.format ?? f.number;
  const day = (time: number) => new Date(time * 1000).toISOString().slice(0, 10);
  const moment = (time: number) => (daily ? f.date(day(time)) : f.dateTime(time));
  const figure = (value: number | null | undefined) => (value == null ? '–' : format(value));
  const isLong = (times.at(-1) ?? 0) - times[0] > 2 * 86400;
  const tick = (time: number) => (daily ? f.day(day(time)) : isLong ? f.day(time) : f.time(time));
  const columns = series.map(({ label, values }) => ({
    id: label,
    header: label,
    align: 'end' as const,
    cell: (index: number) => figure(values[index]),
  }));
  return (
    <figure className="chart">
      <figcaption className="row between">
        <strong>{title}</strong>
        <span className="muted">
          {pointed !== null && pointed < times.length && moment(times[pointed])}
        </span>
      </figcaption>
      <div className="plot" aria-hidden>
        <Suspense>
          <Plot {...props} format={format} tick={tick} onPoint={setPointed} />
        </Suspense>
      </div>
      <div className="legend row">
        {series.map(({ label, values }, index) => (
          <span key={label} className={`series-${index + 1}`}>
            {label} {pointed !== null && <strong>{figure(values[pointed])}</strong>}
          </span>
        ))}
      </div>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>{t('chart-table')}</summary>
        {open && (
          <Table
            label={title}
            rows={times.map((_, index) => index).reverse()}
            rowKey={(index) => index}
            columns={[
              { id: '', header: t('date'), cell: (index) => moment(times[index]) },
              ...columns,
            ]}
          />
        )}
      </details>
    </figure>
  );
}
