/** Updates of a service that has the only camera of a node or a cluster. */
import { expect, test } from 'vitest';
import { reserve } from '../../../core/capacity/reserve.ts';
import { summaryOfNode } from '../../../core/capacity/summaries.ts';
import { TestOrchestrator, web } from '../../../core/orchestrator/testing/site.ts';
import { capacityOf } from '../../../core/placement/testing/candidates.ts';

const devices = { camera: 1 };
const total = { cpuMilli: 1_000, memoryBytes: 2 ** 30, diskBytes: 0, devices };
const idle = summaryOfNode(capacityOf('n1', { total, free: total }));
const busy = reserve(idle, { cpuMilli: 100, memoryBytes: 2 ** 26, diskBytes: 0, devices });

const CHANGES = [
  ['another variable', { env: { VERSION: '2' } }, true],
  ['more memory', { resources: { memory: '512Mi', devices } }, true],
  ['more memory than the node has', { resources: { memory: '2Gi', devices } }, false],
  ['a second camera', { resources: { devices: { camera: 2 } } }, false],
  ['start-first', { env: { VERSION: '2' }, update: { order: 'start-first' } }, false],
] as const;

test.each(['node', 'cluster'].flatMap((kind) => CHANGES.map((row) => [kind, ...row] as const)))(
  'at a %s, the old instance ends first only if that helps: %s',
  (kind, _, change, endsFirst) => {
    const site = new TestOrchestrator();
    if (kind === 'node') site.node('child');
    else site.cluster('child', ['n1']);
    site.report('child', [], [], { summary: idle });
    site.request(web({ replicas: 1, resources: { devices } }));
    site.converge('child');
    site.report('child', [], [], { summary: busy });
    expect(site.states()).toEqual({ 'web-1': 'RUNNING' });

    site.request(web({ replicas: 1, resources: { devices }, ...change }));
    site.stage('child');
    // A cluster replaces the instance itself, so it gets the new version under the same id.
    const { version } = site.told.get('child')?.get('web-1') ?? {};
    if (kind === 'cluster')
      expect([site.on('child'), version]).toEqual([['web-1'], endsFirst ? 2 : 1]);
    else expect(site.on('child')).toEqual(endsFirst ? ['web-2'] : ['web-1']);
  },
);
