import { describe, expect, test } from 'vitest';
import { taskSpecSchema, workOf } from '../../features/tasks/core/task.ts';
import {
  commonFeatures,
  FEATURES,
  featuresFor,
  featuresForRequest,
  hasFeature,
  onTrial,
  withFeatures,
} from './features.ts';

describe('announced features', () => {
  test('fit the 64 characters that release 0.1 accepts', () => {
    expect(withFeatures('0.1.0').length).toBeLessThanOrEqual(64);
    expect(commonFeatures([withFeatures('0.1.0')])).toEqual(FEATURES);
  });

  test('are counted after release 0.1', () => {
    expect(withFeatures('0.1.0', ['tasks', 'operations'])).toBe('0.1.0+tasks.1');
    expect(commonFeatures(['0.1.0+tasks.1', '0.3.0+tasks.40'])).toEqual(['tasks', 'operations']);
    expect(hasFeature('0.1.0+tasks', 'operations')).toBe(false);
    expect(hasFeature('0.1.9', 'operations')).toBe(false);
  });

  test('are whole identifiers of the build metadata', () => {
    expect(hasFeature('0.1.0+pool', 'pool')).toBe(true);
    expect(hasFeature('0.1.0+spool.pools.pool.2', 'pool')).toBe(true);
    expect(hasFeature('0.1.0+spool.pools', 'pool')).toBe(false);
    expect(hasFeature('0.1.0-rc.pool.9+tasks', 'pool')).toBe(false);
    expect(hasFeature('0.1.0+1', 'operations')).toBe(true);
  });

  test('of a version on trial are those of its predecessor', () => {
    expect(onTrial('0.2.0', '0.1.0+tasks.1')).toBe('0.2.0+trial.tasks.1');
  });
});

test.each([
  [{ runtime: 'python', script: 'x' }, false],
  [{ runtime: 'javascript', script: 'x' }, true],
  [{ runtime: 'wasm', module: 'x' }, true],
])('release 0.1 gets no spec with a runtime that it does not know: %o', (written, isNew) => {
  const spec = taskSpecSchema.parse(written);
  const work = workOf(spec);
  for (const features of [
    featuresFor(work.program),
    featuresForRequest({ type: 'submitRuns', runs: [], works: [work] }),
    featuresForRequest({ type: 'applyResource', kind: 'Task', name: 'a', labels: {}, spec }),
  ])
    expect(features.includes('runtimes')).toBe(isNew);
});
