import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { ChildStreams } from '../../../drivers/orchestrator/child-streams.ts';
import { silentLogger } from '../../../ports/logger.ts';
import {
  type ReplicaFeatureComponents,
  ReplicaFeatures,
} from '../../../server/orchestrator/replica-feature.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { taskSpecSchema, workOf } from '../core/task.ts';
import { tasksOnReplica } from './replica.ts';

/** Creates the feature on the only replica of a root, without starting it. */
function createTasks({ core }: TestOrchestrator, streams?: ChildStreams) {
  const directory = mkdtempSync(join(tmpdir(), 'tendril-tasks-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const components = {
    clock: systemClock,
    logger: silentLogger,
    core,
    streams,
    identity: { replica: { caPem: '', certificatePem: '', keyPem: '' } },
    group: { membership: [], otherVoters: [] },
    driver: { watch: () => undefined },
    parent: { url: null },
  } as unknown as ReplicaFeatureComponents;
  const settings = { profile: { uid: 'r1' }, machine: { directory } } as NodeSettings;
  const list = [artifactsOnReplica, tasksOnReplica];
  return new ReplicaFeatures(components, list, settings).get(tasksOnReplica);
}

test('output files that a child reports before the start are fetched', async () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const spec = { runtime: 'process', command: ['true'], outputs: [{ path: 'o', object: 'o' }] };
  const works = [workOf(taskSpecSchema.parse(spec))];
  site.request({ type: 'submitRuns', runs: [{ id: 'a', name: 'a', work: 0 }], works });
  const clock = new VirtualClock();
  const asked = new Promise((resolve) => {
    const request = (child: string): void => resolve(child);
    const { effects } = createTasks(site, new ChildStreams({ clock, newId: () => 's', request }));
    const outputs = [{ sha256: 'ab'.repeat(32), bytes: 3 }];
    const report = { id: 'a.0.1', outcome: 'succeeded', outputs } as const;
    effects?.carryOut({ type: 'fetchOutputs', child: 'n1', report }, () => undefined);
    effects?.close();
  });
  expect(await asked).toBe('n1');
  clock.advance(60_000); // it gives up, and closes the file
});

test('the output of an attempt belongs to the namespace of its run', () => {
  const tasks = createTasks(new TestOrchestrator());
  expect(tasks.findOutputs?.('team-a_job.0.1', 'site/n1')).toEqual([
    {
      child: 'site',
      id: 'team-a_job.0.1',
      node: 'n1',
      scope: { namespace: 'team-a', level: 0 },
    },
  ]);
  expect(tasks.findOutputs?.('team-a_web-1', 'site/n1')).toEqual([]);
});
