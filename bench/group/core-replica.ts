/** A follower for `commit`, with or without the core of an orchestrator. */
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { assert, must } from '../../src/core/base/assert.ts';
import type { OrchestratorInput } from '../../src/core/orchestrator/contract.ts';
import { Orchestrator } from '../../src/core/orchestrator/orchestrator.ts';
import { StepPacer } from '../../src/drivers/orchestrator/step-pacer.ts';
import type { RaftLog } from '../../src/drivers/replica/raft-log.ts';
import type { LogListener } from '../../src/ports/log.ts';
import { orchestratorInit } from '../core-driver.ts';
import { serveParent } from '../subprocess/serve-parent.ts';
import type { ReplicaConfig } from './group.ts';
import { startReplicaLog } from './replica-log.ts';

/** Applies committed entries to an orchestrator core, and takes snapshots. */
export function runCoreReplica(): void {
  serveReplica((log) => createCore(log));
}

/** Commits entries, but does not apply them. */
export function runLogReplica(): void {
  serveReplica(() => ({
    restored: () => undefined,
    committed: () => undefined,
    ready: () => undefined,
  }));
}

type EntryListener = Pick<LogListener, 'restored' | 'committed' | 'ready'>;

function serveReplica(createListener: (log: RaftLog) => EntryListener): void {
  let log: RaftLog | null = null;
  serveParent({
    async start(config: ReplicaConfig) {
      log = (await startReplicaLog(config)).log;
      await log.open({
        ...createListener(log),
        dropped: (_, reason) => assert(false, `a follower proposes nothing (${reason})`),
        failed: (error) => {
          throw error;
        },
      });
    },
    /** Transfers the leadership, if this replica was elected, to the replica of the benchmark. */
    transferLeadership: (to: string) => must(log, 'a log').transferTo(to),
  });
}

function createCore(log: RaftLog): EntryListener {
  const core = new Orchestrator(orchestratorInit('least-loaded'));
  const take = (input: OrchestratorInput): void => {
    for (const effect of core.step(Date.now(), input)) pacer.carryOut(effect);
  };
  const onFailure = (error: Error) => assert(false, error.message);
  const pacer = new StepPacer({ clock: systemClock, log, take, onFailure });
  const step = (input: OrchestratorInput) => pacer.takeAfterEntries(input);
  return {
    restored: (snapshot, index) =>
      step({ type: 'snapshotRestored', snapshot: new TextDecoder().decode(snapshot), index }),
    ready: ({ term, leader }) =>
      step({ type: 'leadershipChanged', leadership: { leads: false, term, leader } }),
    committed: (entries) => pacer.committed(entries),
  };
}
