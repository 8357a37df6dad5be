import { ApiError, batch } from '@/api';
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
    for (const [index, row] of rows.entries()) {
      try {
        await each(row);
      } catch (error) {
        errors.set(row, errorText(error));
        // The user has declined to give the password, and is not asked again for each row.
        if (error instanceof ApiError && error.code === 'recent-sign-in-required') {
          for (const later of rows.slice(index)) errors.set(later, errorText(error));
          return;
        }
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
