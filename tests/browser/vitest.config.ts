import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Vitest starts the largest files first. The tour of all screens is a small file that takes longest. */
class TourFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]) {
    const rank = (file: TestSpecification) => (file.moduleId.endsWith('/screens.test.ts') ? 0 : 1);
    return (await super.sort(files)).sort((one, other) => rank(one) - rank(other));
  }
}

export default defineConfig({
  test: {
    testTimeout: 120_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 20_000 } },
    // Each file runs a server and a browser. Under adverse conditions, most of its time is latency.
    maxWorkers: process.env.CONDITIONS === 'adverse' ? 4 : 3,
    sequence: { sequencer: TourFirst },
  },
});
