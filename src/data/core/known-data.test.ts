/** The ids of volumes in the log (volumes/no-silent-replacement). */

import { describe, expect, test } from 'vitest';
import { assignment } from '../../core/agent/testing.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { encodeCommand } from '../../core/orchestrator/state/commands.ts';
import { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { INIT, summary, TestOrchestrator, web } from '../../core/orchestrator/testing/site.ts';
import { volumeViews } from './volume-requests.ts';

const [X, Y] = ['a'.repeat(16), 'b'.repeat(16)];
const volumes = [{ name: 'data', path: 'data' }];
const db = (more = {}) => web({ replicas: 1, volumes, ...more }, 'db');
const accept = { type: 'acceptVolumeLoss', owner: 'db', name: 'data' } as const;
const data = (id: string, state: VolumeReport['state'], name = 'db/data') => ({ name, id, state });

function report(site: TestOrchestrator, child: string, ...reports: VolumeReport[]): void {
  site.report(child, [], [], { volumes: reports });
  site.pass(1_000, ...site.core.state.children.keys());
}

const knownAt = (site: TestOrchestrator, child: string) =>
  [...(site.told.get(child)?.values() ?? [])].map(({ knownVolumes }) => knownVolumes);
const problems = ({ core }: TestOrchestrator) =>
  volumeViews(core.state).map(({ child, problem }) => `${child} ${problem ?? 'ok'}`);

function restore(site: TestOrchestrator): void {
  const command = { type: 'recovered', epoch: 'e1', id: 'r', name: 'r', former: [] } as const;
  const entry = encodeCommand({ atMs: site.nowMs, command });
  site.step({ type: 'entryCommitted', index: site.entries.length + 1, data: entry });
}

/** `db` has run on n1 with the volume X. */
function used(): TestOrchestrator {
  const site = new TestOrchestrator();
  site.node('n1');
  site.request(db());
  site.converge('n1');
  report(site, 'n1', data(X, 'present'));
  return site;
}

test('a reported id is written once, survives a snapshot, and returns with the assignment', () => {
  const site = used();
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'data', id: X }]]);
  site.pass(20_000, 'n1');
  const { length } = site.entries;
  report(site, 'n1', data(X, 'present'));
  expect(site.entries).toHaveLength(length);
  const copy = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(site.core.state)), INIT.hash);
  expect(volumeViews(copy)).toMatchObject([{ id: X }]);
});

test('a node that only fetches its assignments again has not reported its volumes', () => {
  const site = used();
  restore(site);
  const hello = { type: 'hello', protocol: 1, kind: 'node', epoch: '', version: 0 } as const;
  const empty = { ...hello, software: 'test', summary: summary('n1'), instances: [] };
  const greet = (more: { session: string; isRecovering?: true }) => {
    site.step({ type: 'childMessageReceived', child: 'n1', message: { ...empty, ...more } });
    site.pass(1_000);
    return [...problems(site), site.core.state.children.get('n1')?.awaitsVolumeReport];
  };
  expect(greet({ session: 's1', isRecovering: true })).toEqual(['n1 ok', true]);
  expect(greet({ session: 's2' })).toEqual(['n1 missing', undefined]);
});

test('only a missing volume can be given up, and data that returns in time is kept', () => {
  const site = used();
  expect(site.request(accept)).toMatchObject({ error: { code: 'not_found' } });
  report(site, 'n1', data(X, 'missing'));
  expect(problems(site)).toEqual(['n1 missing']);
  expect(site.core.eventsAfter(0)).toContainEqual(
    expect.objectContaining({ level: 'warning', message: 'is missing on n1' }),
  );
  site.request(accept);
  report(site, 'n1', data(X, 'missing'));
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'data', id: X, isLost: true }]]);
  report(site, 'n1', data(X, 'present'));
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'data', id: X }]]);
  expect(problems(site)).toEqual(['n1 ok']);
});

test('the loss of host folders can be accepted', () => {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  site.node('n1');
  const mounts = [{ source: '/srv/db', target: '/db' }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  site.request({ type: 'applyService', name: 'db', labels: {}, spec });
  site.converge('n1');
  report(site, 'n1', data(X, 'missing', 'db/host-folders'));
  expect(problems(site)).toEqual(['n1 missing']);
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'host-folders', id: X }]]);
  site.request({ ...accept, name: 'host-folders' });
  report(site, 'n1', data(X, 'missing', 'db/host-folders'));
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'host-folders', id: X, isLost: true }]]);
  report(site, 'n1', data(Y, 'present', 'db/host-folders'));
  expect(problems(site)).toEqual(['n1 ok']);
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'host-folders', id: Y }]]);
});

test('a replacement is expected to have the host folders', () => {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  site.node('n1');
  const mounts = [{ source: '/srv/db', target: '/db' }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  site.request({ type: 'applyService', name: 'db', labels: {}, spec });
  site.converge('n1');
  report(site, 'n1', data(X, 'present', 'db/host-folders'));
  site.request({ type: 'removeChild', child: 'n1' });
  site.versions.clear();
  site.node('n1');
  report(site, 'n1');
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'host-folders', id: X }]]);
  expect(problems(site)).toEqual(['n1 missing']);
  site.request({ ...accept, name: 'host-folders' });
  report(site, 'n1');
  expect(knownAt(site, 'n1')).toEqual([undefined]);
});

test('a node that is reinstalled under its name has to show the old volume', () => {
  const site = used();
  site.request({ type: 'removeChild', child: 'n1' });
  site.versions.clear();
  site.node('n1');
  report(site, 'n1', data(Y, 'found'));
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'data', id: X }]]);
  expect(problems(site)).toEqual(['n1 missing']);
  site.request(accept);
  report(site, 'n1', data(Y, 'found'));
  expect(knownAt(site, 'n1')).toEqual([[{ name: 'data', id: Y }]]);
});

test('a loss is accepted for one site at a time', () => {
  const root = new TestOrchestrator();
  for (const name of ['jena', 'ulm']) root.cluster(name, ['box']);
  root.request(db({ replicas: 'per-site' }));
  report(root, 'jena', data(X, 'missing'));
  report(root, 'ulm', data(Y, 'missing'));
  expect(root.request(accept)).toMatchObject({ error: { code: 'conflict' } });
  root.request({ ...accept, child: 'ulm' });
  expect(problems(root)).toEqual(['jena missing', 'ulm loss-accepted']);
});

test('an unknown volume is listed, and the service of its name goes there', () => {
  const site = new TestOrchestrator();
  for (const name of ['n1', 'n2', 'n3']) site.node(name);
  report(site, 'n2', data(X, 'found'));
  expect(problems(site)).toEqual(['n2 unknown']);
  site.request(db());
  expect(site.on('n2')).toEqual(['db-1']);
  expect(problems(site)).toEqual(['n2 ok']);
});

/** n2 has been a member for more than an hour when it claims the volume of `db`. */
function claimedLate(): TestOrchestrator {
  const site = new TestOrchestrator();
  for (const name of ['n1', 'n2']) site.node(name);
  site.pass(3_700_000, 'n1', 'n2');
  report(site, 'n2', data(X, 'present'));
  expect(problems(site)).toEqual(['n2 unknown']);
  return site;
}

test('volumes/adopt-only-on-join: a late claim to a volume neither attracts nor stops its service', () => {
  for (const placement of [{}, { node: 'n1' }]) {
    const site = claimedLate();
    site.request(db({ placement }));
    expect(site.on('n1')).toEqual(['db-1']);
  }
});

test('volumes/adopt-only-on-join: a service that is placed at such a volume gets it, and stays with it', () => {
  const site = claimedLate();
  site.request(db({ placement: { node: 'n2' } }));
  expect(problems(site)).toEqual(['n2 ok']);
  site.converge('n2');
  site.request(db());
  site.converge('n1', 'n2');
  expect(site.on('n2')).toEqual(['db-2']);
});

test('an unknown volume does not take a service away from the data that it has used', () => {
  const site = used();
  site.node('n2');
  report(site, 'n2', data(Y, 'present'));
  site.request(db({ env: { VERSION: '2' } }));
  site.converge('n1', 'n2');
  expect(site.on('n1')).toEqual(['db-2']);
});

test('a report from before a deletion does not bring the volume back', () => {
  const site = used();
  site.request({ type: 'deleteService', name: 'db' });
  site.converge('n1');
  site.request({ type: 'deleteVolume', owner: 'db', name: 'data', child: 'n1' });
  report(site, 'n1', data(X, 'present'));
  expect(problems(site)).toEqual([]);
  site.request(db());
  expect(knownAt(site, 'n1')).toEqual([undefined]);
});

test.each(['connects', 'is cordoned'])(
  'after a restore, a new volume waits until an offline node %s',
  (end) => {
    const site = new TestOrchestrator();
    for (const name of ['n1', 'n2']) site.node(name);
    site.step({ type: 'childLinkClosed', child: 'n2' });
    restore(site);
    site.request(db());
    site.pass(60_000, 'n1');
    const [id = ''] = site.core.state.instances.keys();
    expect(site.view(id).reason).toMatch(/^waiting for n2, which may have its volume data/);
    if (end === 'connects') {
      site.hello('n2');
      report(site, 'n2', data(X, 'present'));
    } else site.request({ type: 'cordonChild', child: 'n2', cordoned: true });
    site.pass(1_000, 'n1');
    expect(site.view(id).child).toBe(end === 'connects' ? 'n2' : 'n1');
  },
);

describe('containers without a declared volume', () => {
  const specOf = (more = {}) =>
    serviceSpecSchema.parse({ runtime: 'container', image: 'db:1', ...more });
  const container = (name: string, more = {}) =>
    ({ type: 'applyService', name, labels: {}, spec: specOf(more) }) as const;
  const mount = (readOnly: boolean) => ({
    mounts: [{ source: '/srv/db', target: '/db', readOnly }],
  });
  const folders = { ...data(X, 'present', 'db/host-folders'), folders: ['/srv/db'] };

  function twoNodes(): TestOrchestrator {
    const site = new TestOrchestrator();
    site.runtimes = ['container'];
    for (const name of ['n1', 'n2']) site.node(name);
    return site;
  }

  test.each([
    ['writes a host folder', container('db', mount(false)), folders],
    ['reads the host folder of another', container('backup', mount(true)), folders],
    ['has a VOLUME in its image', container('db'), data(X, 'present', 'db/image-volumes')],
  ])('after a restore, a newer service that %s returns to its data', (_, request, reported) => {
    const site = twoNodes();
    site.step({ type: 'childLinkClosed', child: 'n2' });
    restore(site);
    site.request(request);
    site.pass(60_000, 'n1');
    const [id = ''] = site.core.state.instances.keys();
    expect(site.view(id).reason).toMatch(/^waiting for n2, which may have its/);
    site.hello('n2');
    report(site, 'n2', reported);
    expect(site.view(id).child).toBe('n2');
  });

  test('volumes/adopt-only-on-join: a late claim to a host folder does not hold back a service', () => {
    const site = twoNodes();
    site.pass(3_700_000, 'n1', 'n2');
    report(site, 'n2', { ...folders, name: 'other/host-folders' });
    site.request(container('db', mount(false)));
    expect(site.on('n1')).toEqual(['db-1']);
  });

  test('volumes/adopt-only-on-join: a late VOLUME counts once an instance has used it', () => {
    const site = twoNodes();
    site.pass(3_700_000, 'n1', 'n2');
    report(site, 'n2', data(X, 'found', 'db/image-volumes'));
    site.request(container('db', { placement: { node: 'n2' } }));
    expect(problems(site)).toEqual(['n2 unknown']);
    report(site, 'n2', data(X, 'present', 'db/image-volumes'));
    expect(problems(site)).toEqual(['n2 ok']);
  });

  test('a stateless service from the backup still fails over', () => {
    const site = twoNodes();
    site.request(container('web'));
    site.converge('n1', 'n2');
    const [home = '', other = ''] = site.on('n1').length > 0 ? ['n1', 'n2'] : ['n2', 'n1'];
    site.step({ type: 'childLinkClosed', child: home });
    restore(site);
    site.pass(120_000, other);
    expect(site.on(other)).toHaveLength(1);
  });

  /** `db:1` ran on n1 in the backup. A later update left data on n2, which is offline now. */
  function restoredBeforeUpdate(kind: 'node' | 'site'): TestOrchestrator {
    const site = new TestOrchestrator();
    site.runtimes = ['container'];
    const join = (name: string) =>
      kind === 'node' ? site.node(name) : site.cluster(name, ['box']);
    join('n1');
    site.request(container('db'));
    site.converge('n1');
    join('n2');
    site.step({ type: 'childLinkClosed', child: 'n2' });
    restore(site);
    site.reconnect('n1');
    site.report('n1', [], [], { volumes: [] });
    return site;
  }

  function settle(site: TestOrchestrator, ...children: string[]): string[] {
    for (let step = 0; step < 8; step += 1) {
      site.converge(...children);
      site.pass(3_000, ...children);
    }
    const { state } = site.core;
    return [...state.instances.values()].map((one) => `${one.generation} on ${one.child}`);
  }

  test.each([
    ['node', {}, 'image-volumes'],
    ['node', { update: { order: 'stop-first' } }, 'image-volumes'],
    ['node', { volumes: [{ name: 'data', path: '/data' }] }, 'data'],
    ['site', {}, 'image-volumes'],
  ] as const)(
    'after a restore, an update waits for a %s with newer data: %j',
    (kind, more, name) => {
      const site = restoredBeforeUpdate(kind);
      site.request(container('db', { image: 'db:2', ...more }));
      expect(settle(site, 'n1')).toEqual(['1 on n1', '2 on null']);
      const [, id = ''] = site.core.state.instances.keys();
      expect(site.view(id).reason).toMatch(/^waiting for n2, which may have its/);
      site.reconnect('n2');
      report(site, 'n2', data(X, 'present', `db/${name}`));
      expect(settle(site, 'n1', 'n2')).toEqual(['2 on n2']);
    },
  );

  test.each(['has no data', 'is cordoned'])('that update proceeds if the node %s', (end) => {
    const site = restoredBeforeUpdate('node');
    site.request(container('db', { image: 'db:2' }));
    settle(site, 'n1');
    if (end === 'has no data') {
      site.reconnect('n2');
      report(site, 'n2');
    } else site.request({ type: 'cordonChild', child: 'n2', cordoned: true });
    const online = end === 'has no data' ? ['n1', 'n2'] : ['n1'];
    expect(settle(site, ...online)).toEqual([expect.stringMatching(/^2 on n/)]);
  });

  test('after a restore, the update of a per-site service waits for no other site', () => {
    const site = new TestOrchestrator();
    site.runtimes = ['container'];
    for (const name of ['n1', 'n2']) site.cluster(name, ['box']);
    site.request(container('db', { replicas: 'per-site' }));
    settle(site, 'n1', 'n2');
    site.step({ type: 'childLinkClosed', child: 'n2' });
    restore(site);
    site.reconnect('n1');
    site.request(container('db', { replicas: 'per-site', image: 'db:2' }));
    expect(settle(site, 'n1')).toContain('2 on n1');
  });

  test('a site passes host folders on to its parent, and misses those that have had files', () => {
    const site = twoNodes();
    report(site, 'n1', { ...folders, name: 'db.1/host-folders' });
    expect(site.core.state.volumes.forParent).toEqual([folders]);
    report(site, 'n1');
    expect(site.core.state.volumes.forParent).toEqual([{ ...folders, state: 'missing' }]);
    report(site, 'n1', { ...folders, name: 'db.1/host-folders', isDisposable: true });
    report(site, 'n1');
    expect(site.core.state.volumes.forParent).toBeUndefined();
  });

  test("one child's volumes cannot displace those of another in the report to the parent", () => {
    const site = twoNodes();
    const many = Array.from({ length: limits.reportedVolumes }, (_, at) => `a${at}.1/host-folders`);
    report(site, 'n1', ...many.map((name) => ({ ...folders, name })));
    report(site, 'n2', { ...folders, name: 'db.1/host-folders' });
    expect(site.core.state.volumes.forParent).toHaveLength(limits.reportedVolumes);
    expect(site.core.state.volumes.forParent).toContainEqual(folders);
  });

  test('the paths in a report are limited, and the volumes beyond the limit still count', () => {
    const site = twoNodes();
    const long = (name: string) => ({ ...folders, name, folders: [`/${'a'.repeat(20_000)}`] });
    report(site, 'n1', long('a/host-folders'), long('b/host-folders'));
    const sets = site.core.state.volumes.all();
    expect(sets.map((set) => set.folders?.length)).toEqual([1, undefined]);
  });

  test('a reinstalled site waits for the VOLUME that its parent expects', () => {
    const site = twoNodes();
    const spec = specOf({ replicas: 'per-site' });
    const knownVolumes = [{ name: 'image-volumes', id: X }];
    site.fromParent({ id: 'db-7', service: 'db', spec, knownVolumes });
    site.pass(1_000, 'n1', 'n2');
    expect([...site.on('n1'), ...site.on('n2')]).toEqual([]);
    report(site, 'n2', data(X, 'found', 'db.1/image-volumes'));
    expect(site.on('n2')).toHaveLength(1);
  });
});

/** A reinstalled site, whose parent expects the volume X there. */
function reinstalledSite() {
  const site = new TestOrchestrator();
  for (const name of ['n1', 'n2']) site.node(name);
  const { spec } = assignment('db-7', { volumes });
  const assigned = {
    id: 'db-7',
    service: 'db',
    spec: { ...spec, replicas: 'per-site' },
  } as const;
  site.fromParent({ ...assigned, knownVolumes: [{ name: 'data', id: X }] });
  site.pass(1_000, 'n1', 'n2');
  expect(site.reportToParent('db-7')?.reason).toContain('tendril volume accept-loss db/data');
  return { site, assigned, placed: () => [...site.on('n1'), ...site.on('n2')] };
}

test('a site places no instance until a node has the volume that the parent expects', () => {
  const { placed, site } = reinstalledSite();
  report(site, 'n1', data(Y, 'found', 'other.1/data'));
  expect(placed()).toEqual([]);
  report(site, 'n2', data(X, 'found', 'db.1/data'));
  expect(site.on('n2')).toHaveLength(1);
  expect(site.saidToParent.findLast((one) => one.volumes)?.volumes).toEqual([
    data(Y, 'found', 'other/data'),
    data(X, 'found'),
  ]);
});

test('a replaced site waits for each host folder of a service, not just for one', () => {
  const site = new TestOrchestrator();
  site.runtimes = ['container'];
  site.node('n1');
  const mounts = ['/srv/a', '/srv/b'].map((source) => ({ source, target: source }));
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', mounts });
  const knownVolumes = [
    { name: 'host-folders', id: X, folder: '/srv/a' },
    { name: 'host-folders', id: Y, folder: '/srv/b' },
  ];
  site.fromParent({ id: 'db-7', service: 'db', spec, knownVolumes });
  const restored = (id: string, folder: string) => ({
    ...data(id.repeat(16), 'present', 'db.1/host-folders'),
    folders: [folder],
  });
  report(site, 'n1', restored('c', '/srv/a'));
  expect(site.on('n1')).toEqual([]);
  report(site, 'n1', restored('c', '/srv/a'), restored('d', '/srv/b'));
  expect(site.on('n1')).toHaveLength(1);
});

test.each(['reinstalled', 'reported missing'])(
  'a site gives its own name for a volume of the parent: %s',
  (how) => {
    const { site } = reinstalledSite();
    if (how === 'reported missing') {
      report(site, 'n1', data(X, 'present', 'db.1/data'));
      expect(site.request(accept)).toMatchObject({
        error: { what: 'missing or unmounted volume db/data' },
      });
      report(site, 'n1', data(X, 'missing', 'db.1/data'));
    }
    expect(site.request(accept)).toMatchObject({
      error: { code: 'not_found', what: expect.stringMatching(/accept-loss db\.1\/data$/) },
    });
  },
);

test.each(['parent', 'site'])('the loss of that volume can be accepted at the %s', (where) => {
  const { assigned, placed, site } = reinstalledSite();
  if (where === 'site') site.request({ ...accept, owner: 'db.1' });
  else site.fromParent({ ...assigned, knownVolumes: [{ name: 'data', id: X, isLost: true }] });
  site.pass(1_000, 'n1', 'n2');
  expect(placed()).toHaveLength(1);
});

test('data that a node brought with it still attracts its service after it gets a new id', () => {
  const site = new TestOrchestrator();
  site.node('n1');
  report(site, 'n1', data(X, 'present'));
  site.pass(2 * 3_600_000, 'n1');
  report(site, 'n1', data(Y, 'present'));
  expect(site.core.state.volumes.all()).toMatchObject([{ id: Y, binding: 'unknown' }]);
});

test("backups/no-partial-snapshot: a replaced site's node learns which data is absent", () => {
  const site = new TestOrchestrator();
  site.node('n1');
  const member = (service: string) => {
    const { spec } = assignment(`${service}-1`, { volumes });
    const application = { name: 'shop' };
    return { id: `${service}-1`, service, spec: { ...spec, application } };
  };
  site.fromParent(member('web'), { ...member('db'), knownVolumes: [{ name: 'data', id: X }] });
  site.pass(1_000, 'n1');
  expect(knownAt(site, 'n1')).toEqual([[{ owner: 'db', name: 'data', id: X }]]);
  site.request({ ...accept, owner: 'db.1' });
  site.pass(1_000, 'n1');
  expect(knownAt(site, 'n1')).toEqual([undefined, undefined]);
});

describe("the parent's ids for the members of a running application", () => {
  const idOf = (at: number) => String(at).padStart(16, 'a');
  const member = (at: number, isKnown = false) => {
    const { spec } = assignment(`s${at}-1`, { volumes, resources: { cpu: 0, memory: 0 } });
    const known = isKnown && { knownVolumes: [{ name: 'data', id: idOf(at) }] };
    const application = { name: 'shop' };
    return { id: `s${at}-1`, service: `s${at}`, spec: { ...spec, application }, ...known };
  };
  const running = (count: number) => {
    const site = new TestOrchestrator();
    site.node('n1');
    site.fromParent(...Array.from({ length: count }, (_, at) => member(at)));
    site.converge('n1');
    expect(site.on('n1')).toHaveLength(count);
    return site;
  };

  test('take a number of searches through the data that is linear in the members', () => {
    const [few = 0, many] = [4, 16].map((count) => {
      const site = running(count);
      const all = Array.from({ length: count }, (_, at) => at);
      report(site, 'n1', ...all.map((at) => data(idOf(at), 'present', `s${at}.1/data`)));
      const table = site.core.state.volumes;
      const groups = table.groups.bind(table);
      let searches = 0;
      table.groups = () => {
        searches += 1;
        return groups();
      };
      site.fromParent(...all.map((at) => member(at, true)));
      return searches;
    });
    expect(few).toBeGreaterThan(0);
    expect(many).toBeLessThanOrEqual(4 * few);
  });

  test('backups/no-partial-snapshot: reach the other members if the data is absent', () => {
    const site = running(2);
    site.fromParent(member(0), member(1, true));
    site.pass(1_000, 'n1');
    expect(knownAt(site, 'n1')).toContainEqual([{ owner: 's1', name: 'data', id: idOf(1) }]);
  });
});
