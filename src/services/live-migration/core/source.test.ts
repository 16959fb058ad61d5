/**
 * The source of a live migration, with a failure at each step (migration/source-exits-first,
 * migration/failure-keeps-source and migration/bounded-steps).
 */
import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import type { MigrationReport } from '../../../core/model/messages/live-migration.ts';
import { incompatibility } from './machine-facts.ts';
import {
  MigrationSource,
  SOURCE_STEPS,
  type SourceEffect,
  type SourceInput,
  type SourceStep,
} from './source.ts';

class TestSource {
  readonly core = new MigrationSource('vm-2');
  readonly steps: SourceStep[] = [];
  readonly reports: MigrationReport[] = [];
  nowMs = 0;
  pausedMs = 0;
  isFinished = false;

  /** All steps before this one finish, each after 10 ms. */
  constructor(step: SourceStep) {
    this.#take(this.core.begin(0));
    while (this.step !== step) this.finish();
  }

  get step(): SourceStep {
    return this.steps.at(-1) ?? 'connect';
  }

  give(input: SourceInput): void {
    this.#take(this.core.step(this.nowMs, input));
  }

  finish(pauseMs?: number): void {
    this.nowMs += 10;
    this.give({ type: 'stepFinished', step: this.step, pauseMs });
  }

  fail(): void {
    this.give({ type: 'stepFailed', step: this.step, problem: `${this.step} broke` });
  }

  timeOut(): void {
    this.nowMs = this.core.nextWakeMs();
    this.give({ type: 'timePassed' });
  }

  progress(sentBytes: number, passes = 1): void {
    const progress = { sentBytes, passes, remainingBytes: 5, totalBytes: 9 };
    this.give({ type: 'progressed', step: this.step, progress });
  }

  #take(effects: readonly SourceEffect[]): void {
    for (const effect of effects)
      if (effect.type === 'report') this.reports.push(effect.report);
      else if (effect.type === 'finish') this.isFinished = true;
      else {
        this.steps.push(effect.step);
        this.pausedMs = effect.pausedMs;
      }
  }
}

test('migration/source-exits-first: the target continues after QEMU has ended, and learns the pause so far', () => {
  const source = new TestSource('resumeTarget');
  expect(source.steps.slice(-3)).toEqual(['copyRest', 'handOver', 'resumeTarget']);
  expect(source.pausedMs).toBe(20);
  source.finish(25);
  expect(source.reports.map(({ phase }) => phase).join()).toBe('waiting,disk,memory,paused,left');
  expect(source.reports.at(-1)).toEqual({ id: 'vm-2', phase: 'left', pauseMs: 25 });
  expect(source.isFinished).toBe(true);
});

const BEFORE_THE_COMMIT = SOURCE_STEPS.slice(0, SOURCE_STEPS.indexOf('resumeTarget'));

test.each(
  BEFORE_THE_COMMIT.flatMap((step) => [[step, 'fail'] as const, [step, 'timeOut'] as const]),
)(
  'migration/failure-keeps-source, migration/bounded-steps: the guest runs on at the source (%s, %s)',
  (step, failure) => {
    const source = new TestSource(step);
    source[failure]();
    source.give({ type: 'stepFinished', step }); // too late
    expect(source.step).toBe('takeBack');
    expect(source.reports.at(-1)?.phase).not.toBe('failed');
    source.finish();
    const problem = failure === 'fail' ? `${step} broke` : expect.stringContaining('no progress');
    expect(source.reports.at(-1)).toEqual({ id: 'vm-2', phase: 'failed', problem });
    expect(source.steps).not.toContain('resumeTarget');
    expect([source.isFinished, source.core.nextWakeMs()]).toEqual([true, Number.POSITIVE_INFINITY]);
  },
);

test.each(['fail', 'timeOut'] as const)(
  'migration/source-exits-first: there is no way back after the commit (%s)',
  (how) => {
    const source = new TestSource('resumeTarget');
    source[how]();
    expect(source.steps).not.toContain('takeBack');
    expect(source.reports.at(-1)).toEqual({ id: 'vm-2', phase: 'left' });
  },
);

test.each(SOURCE_STEPS)('an interruption counts only before QEMU is ended (%s)', (step) => {
  const source = new TestSource(step);
  source.give({ type: 'interrupted', problem: 'cancelled' });
  expect(source.step).toBe(['handOver', 'resumeTarget'].includes(step) ? step : 'takeBack');
});

test.each([
  ['copyRest', 'endMachine'],
  ['copyMemory', 'takeBack'],
] as const)(
  'migration/bounded-steps: only a paused guest is ended if it cannot be taken back (%s)',
  (step, last) => {
    const source = new TestSource(step);
    source.fail();
    source.fail();
    expect(source.step).toBe(last);
    source.finish();
    expect(source.reports.at(-1)).toMatchObject({ phase: 'failed', problem: `${step} broke` });
  },
);

test('a copy may take any time while bytes are sent', () => {
  const source = new TestSource('copyDisk');
  for (let sentBytes = 1; sentBytes <= 100; sentBytes += 1) {
    source.nowMs += limits.migrationSilenceMs - 1;
    source.give({ type: 'timePassed' });
    source.progress(sentBytes);
  }
  expect(source.reports.at(-1)).toMatchObject({ phase: 'disk', remainingBytes: 5, totalBytes: 9 });
  const deadlineMs = source.core.nextWakeMs();
  source.nowMs += 1_000;
  source.progress(100);
  expect(source.core.nextWakeMs()).toBe(deadlineMs);
});

test('a guest that writes faster than the link stays', () => {
  const source = new TestSource('copyMemory');
  source.progress(1, limits.migrationPasses);
  expect(source.step).toBe('copyMemory');
  source.progress(2, limits.migrationPasses + 1);
  source.finish();
  expect(source.reports.at(-1)?.problem).toBe(
    'the guest changes its memory faster than the link can copy it',
  );
});

const qemu = { major: 7, minor: 2 };
const FACTS = { architecture: 'x86_64', accelerator: 'KVM', processor: '', qemu };

test.each([
  [{}, null],
  [{ qemu: { major: 10, minor: 0 } }, null],
  [{ qemu: { major: 7, minor: 1 } }, 'the target has QEMU 7.1, and needs 7.2 or later'],
  [
    { architecture: 'aarch64' },
    'the architecture is x86_64 at the source, but aarch64 at the target',
  ],
  [
    { accelerator: 'emulation' },
    'the accelerator is KVM at the source, but emulation at the target',
  ],
])('a target with %j: %s', (changes, problem) => {
  expect(incompatibility(FACTS, { ...FACTS, ...changes })).toBe(problem);
});
