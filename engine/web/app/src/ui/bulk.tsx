import { batch } from '@/api';
import { errorText, translate } from '@/i18n';
import { Badge } from './display';
import { confirm, toast } from './overlays';

/** Applies an action to each row, reports the outcome of each, and returns the rows that failed. */
export async function runBulk<R>(
  rows: readonly R[],
  name: (row: R) => string,
  each: (row: R) => unknown,
  options: { undo?: (row: R) => unknown; quiet?: boolean } = {},
): Promise<R[]> {
  const errors = new Map<R, string>();
  await batch(async () => {
    for (const row of rows) {
      try {
        await each(row);
      } catch (error) {
        errors.set(row, errorText(error));
      }
    }
  });
  const [done, failed] = [rows.filter((row) => !errors.has(row)), [...errors.keys()]];
  const { undo } = options;
  if (done.length > 0 && !options.quiet) {
    const names = done.slice(0, 3).map(name).join(', ');
    toast(translate('bulk-done', { names, more: Math.max(0, done.length - 3) }), {
      undo: undo && (() => runBulk(done, name, undo, { quiet: true })),
    });
  }
  if (failed.length > 0) {
    const body = (
      <ul className="outcomes">
        {[...failed, ...done].map((row, index) => (
          <li key={index}>
            <div>
              <strong>{name(row)}</strong>
              <p className="muted">{errors.get(row)}</p>
            </div>
            <Badge tone={errors.has(row) ? 'danger' : 'success'}>
              {translate(errors.has(row) ? 'failed' : 'done')}
            </Badge>
          </li>
        ))}
      </ul>
    );
    const title = translate('bulk-failed', { failed: failed.length, total: rows.length });
    void confirm({ title, body, action: translate('close'), cancel: false });
  }
  return failed;
}
