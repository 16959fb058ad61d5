import { expect, onTestFinished, test } from 'vitest';
import { MemoryBackend } from '../../api/testing/memory-backend.ts';
import { must } from '../../core/base/assert.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { painter } from '../output/painter.ts';
import { CliRig } from '../testing/cli-rig.ts';
import { formatNotices, formatStatus } from './status.ts';

test('status says that it does not count the nodes of clusters, if there are clusters', () => {
  const statusWith = (known: number) => {
    const status = { ...new MemoryBackend().status(), clusters: { known, connected: known } };
    return formatStatus(status, 'https://root:7443', 0, painter(false));
  };
  expect(statusWith(0)).toMatch(/^Nodes: +0$/m);
  expect(statusWith(1)).toMatch(/^Nodes: +0 \(excluding sites\)$/m);
});

test('status shows a notice that several services share once', () => {
  const text = 'stopped by ada, but started at ulm';
  const notices = ['shop-db', 'shop-till'].map((service) => ({ service, text }));
  const status = { ...new MemoryBackend().status(), notices };
  expect(formatNotices(status)).toMatch(
    /Stopped or waiting:?\n *shop-db.*shop-till: stopped by ada, but started at ulm\n$/,
  );
});

async function openRig(): Promise<CliRig> {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  return rig;
}

test('status lists missing data, except that of a deleted service', async () => {
  const rig = await openRig();
  const missing = { instance: null, createdAtMs: 0, problem: 'missing' } as const;
  rig.backend.keptVolumes.push(
    ...['graz', 'ulm'].map((child) => ({ ...missing, name: 'db/data', child, application: 'db' })),
    { ...missing, name: 'old/data', child: 'ulm' },
  );
  expect((await rig.run('status')).stdout).toMatch(
    /^Missing data:\n +db\/data on graz, ulm\n +To continue: .*accept-loss\n\n/,
  );
});

test.for([
  [
    'GitSource',
    { repository: 'https://git.example/a.git', ref: 'main', user: 'ci' },
    { state: 'failed' },
    'Failed Git sources',
  ],
  [
    'Topology',
    { regions: { north: { a: { select: 'os=linux', count: 1 } } } },
    { phase: 'FAILED' },
    'Failed topologies',
  ],
] as const)('status lists a failed %s, and no other one', async ([name, spec, failed, title]) => {
  const rig = await openRig();
  await rig.run('user create ci --role developer');
  const kind = must(kindNamed(name), name);
  const resources = ['bad', 'good'].map((one) => {
    const manifest = { apiVersion: 'tendril/v1', kind: name, metadata: { name: one }, spec };
    return JSON.stringify(manifest);
  });
  expect(await rig.run('apply -f -', { stdin: resources.join('\n---\n') })).toMatchObject({
    code: 0,
  });
  const list = rig.backend.resources.bind(rig.backend);
  rig.backend.resources = (one) =>
    list(one).map((view) =>
      one === kind && view.name === 'bad' ? { ...view, ...failed, reason: 'it broke' } : view,
    );
  expect((await rig.run('status')).stdout).toContain(`${title}:\n  bad: it broke\n\n`);
});
