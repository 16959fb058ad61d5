import { expect, it } from 'vitest';
import { ALONE } from '../../core/model/messages/leadership.ts';
import type { OrchestratorInput } from '../../core/orchestrator/contract.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { testInit } from '../../core/orchestrator/testing/init.ts';
import { TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { StepPacer } from './step-pacer.ts';

const SNAPSHOT_INDEX = 5;

/** A follower that has received more entries than lead to a snapshot, all at once. */
function duringSnapshot() {
  const leader = new TestOrchestrator();
  leader.node('n1');
  for (const name of ['a', 'b']) leader.request(web({}, name));
  const entries = leader.entries.map((text, at) => ({
    index: at + 1,
    data: new TextEncoder().encode(text),
  }));
  const clock = new VirtualClock();
  const init = testInit({ entriesPerSnapshot: SNAPSHOT_INDEX, snapshotPartLength: 50 });
  const core = new Orchestrator(init);
  const written: [number, string][] = [];
  const take = (input: OrchestratorInput) => {
    for (const effect of core.step(clock.nowMs(), input)) pacer.carryOut(effect);
  };
  const compact = async (snapshot: Uint8Array, index: number) =>
    void written.push([index, new TextDecoder().decode(snapshot)]);
  const onFailure = (error: Error) => expect.unreachable(error.message);
  const pacer = new StepPacer({ clock, log: { compact }, take, onFailure });
  pacer.committed(entries);
  const snapshot = JSON.stringify(core.state);
  clock.advance(2);
  return { clock, core, pacer, written, snapshot, last: JSON.stringify(leader.core.state) };
}

it('lets entries wait until the snapshot is complete (snapshot/state-at-index)', () => {
  const { clock, core, last, snapshot, written } = duringSnapshot();
  expect(core.logPosition).toEqual({ index: SNAPSHOT_INDEX, snapshotIndex: 0 });
  clock.advance(1_000);
  expect(written).toEqual([[SNAPSHOT_INDEX, snapshot]]);
  expect(JSON.stringify(core.state)).toBe(last);
});

it('applies the entries at once before a change of the leader, and keeps the snapshot (snapshot/state-at-index, snapshot/only-entries-wait)', () => {
  const { clock, core, last, pacer, snapshot, written } = duringSnapshot();
  pacer.takeAfterEntries({ type: 'leadershipChanged', leadership: ALONE });
  expect(JSON.stringify(core.state)).toBe(last);
  clock.advance(1_000);
  expect(written).toEqual([[SNAPSHOT_INDEX, snapshot]]);
});

it('gives up its snapshot for a newer one from the leader', () => {
  const { clock, core, last, pacer, written } = duringSnapshot();
  pacer.takeAfterEntries({ type: 'snapshotRestored', snapshot: last, index: 99 });
  clock.advance(1_000);
  expect(written).toEqual([]);
  expect(core.logPosition).toEqual({ index: 99, snapshotIndex: 99 });
});

it('writes nothing of an unfinished snapshot when it is closed', () => {
  const { clock, pacer, written } = duringSnapshot();
  pacer.close();
  clock.advance(1_000);
  expect(written).toEqual([]);
});

it('takes a break between slow entries, and keeps their order', () => {
  const clock = new VirtualClock();
  const applied: number[] = [];
  const pacer = new StepPacer({
    clock: {
      elapsedMs: () => 20 * applied.length,
      startTimer: (delayMs, callback) => clock.startTimer(delayMs, callback),
    },
    log: { compact: async () => undefined },
    take: (input) => input.type === 'entryCommitted' && applied.push(input.index),
    onFailure: (error) => expect.unreachable(error.message),
  });
  const commit = (...indices: number[]) =>
    pacer.committed(indices.map((index) => ({ index, data: new Uint8Array() })));
  commit(1, 2, 3, 4);
  commit(5, 6, 7);
  expect(applied).toEqual([1, 2]);
  clock.runNext();
  expect(applied).toEqual([1, 2, 3, 4]);
  pacer.takeAfterEntries({ type: 'leadershipChanged', leadership: ALONE });
  expect(applied).toEqual([1, 2, 3, 4, 5, 6, 7]);
});
