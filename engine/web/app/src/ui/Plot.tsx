import { useDark } from '@/app/theme';
import { useLanguage } from '@/i18n';
import { useEffect, useRef } from 'react';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import type { ChartProps } from './Chart';

interface PlotProps extends ChartProps {
  format: (value: number) => string;
  tick: (time: number) => string;
  onPoint: (index: number | null) => void;
}

const DAY = 86400;

/** A step of the value axis: a power of two for sizes, so that they are round in their unit. */
function valueSteps(format: PlotProps['format']) {
  const isSize = !/024/.test(format(1024)) && /^1\D+$/.test(format(1024));
  const powers = (base: number, count: number) =>
    Array.from({ length: count }, (_, n) => base ** n);
  return isSize ? powers(2, 56) : powers(10, 16).flatMap((power) => [power, 2 * power, 5 * power]);
}

function options(element: HTMLElement, props: PlotProps): uPlot.Options {
  const { times, series, bars, daily, format, tick, onPoint } = props;
  const style = getComputedStyle(element);
  const token = (name: string) => style.getPropertyValue(name).trim();
  const axis = {
    stroke: token('--text-muted'),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const step = times.length > 1 ? times[1] - times[0] : daily ? DAY : 60;
  const margin = bars || times.length < 2 ? step / 2 : 0;
  // The bars of one time stand side by side.
  const width = (0.8 * step) / series.length;
  const barsOf = (index: number) =>
    uPlot.paths.bars?.({
      disp: {
        x0: { unit: 1, values: () => times.map((time) => time - 0.4 * step + index * width) },
        size: { unit: 1, values: () => [width] },
      },
    });
  return {
    width: element.clientWidth,
    height: element.clientHeight,
    legend: { show: false },
    padding: [8, 20, 0, 0],
    cursor: { y: false, drag: { x: false, y: false }, points: { show: !bars } },
    tzDate: daily ? (time) => uPlot.tzDate(new Date(time * 1000), 'Etc/UTC') : undefined,
    scales: {
      x: { range: () => [(times[0] ?? 0) - margin, (times.at(-1) ?? 0) + margin] },
      y: { range: (_plot, _min, max) => [0, Math.max(4, (max ?? 0) * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 80,
        grid: { show: false },
        incrs: (daily ? [] : [60, 300, 900, 3600, 10800, 21600]).concat(
          [1, 2, 7, 14, 30, 90].map((n) => n * DAY),
        ),
        values: (_, ticks) => ticks.map(tick),
      },
      {
        ...axis,
        size: 56,
        incrs: valueSteps(format),
        grid: { stroke: token('--border'), width: 1 },
        values: (_, ticks) => ticks.map((value) => format(value)),
      },
    ],
    series: [
      {},
      ...series.map((_, index) => {
        const stroke = token(`--series-${index + 1}`);
        return bars
          ? { stroke, fill: stroke, width: 0, paths: barsOf(index), points: { show: false } }
          : { stroke, fill: `${stroke}14`, width: 1.5, points: { show: times.length < 3 } };
      }),
    ],
    hooks: { setCursor: [(plot) => onPoint(plot.cursor.idx ?? null)] },
  };
}

export default function Plot(props: PlotProps) {
  const frame = useRef<HTMLDivElement>(null);
  const data: uPlot.AlignedData = [props.times, ...props.series.map(({ values }) => values)];
  useEffect(() => {
    const element = frame.current;
    if (!element) return;
    const plot = new uPlot(options(element, props), data, element);
    const observer = new ResizeObserver(() =>
      plot.setSize({ width: element.clientWidth, height: element.clientHeight }),
    );
    observer.observe(element);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [JSON.stringify(data), useDark(), useLanguage()]);
  return <div ref={frame} />;
}
