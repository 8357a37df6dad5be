import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Vitest starts the largest files first. The tour of all screens is a small file that takes longest. */
class TourFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]) {
    const rank = (file: TestSpecification) => (file.moduleId.endsWith('/screens.test.ts') ? 0 : 1);
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

const isAdverse = process.env.CONDITIONS === 'adverse';

export default defineConfig({
  test: {
    // The latency and the second tabs make a test about three times as long.
    testTimeout: isAdverse ? 360_000 : 120_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 20_000 } },
    // Each file runs a server and a browser. Under adverse conditions, most of its time is latency.
    maxWorkers: isAdverse ? 4 : 3,
    sequence: { sequencer: TourFirst },
  },
});
