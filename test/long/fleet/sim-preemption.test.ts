/** Priority and preemption in a tree (ADR 0035), in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { CodedError } from '../../../src/core/model/errors.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import { applicationRequest } from '../../../src/services/applications/core/testing/manifests.ts';
import { specOf } from '../../sim/scenario.ts';
import { cpu, Tree, VOLUME } from '../../sim/seeded/preemption.ts';
import { runSeed } from '../../sim/simulations.ts';

const perSite = (cores: number, VERSION: string, more: object = {}) =>
  cpu(cores, { replicas: 'per-site', env: { VERSION }, ...more });
const upTo = (max: number) => ({ autoscale: { max, cpu: '50%', upAfter: '6s' } });

describe.each([
  { where: 'on a worker', clusters: 0, replicas: 1 },
  { where: 'at one site', clusters: 1, replicas: 1 },
  { where: 'at every site', clusters: 1, replicas: 'per-site' },
])('one box $where', ({ clusters, replicas }) => {
  const sized = (cores: number, more: object = {}) => cpu(cores, { replicas, ...more });

  it('takes the fewest victims, then the lowest priority, and they return (preemption/fewest-victims)', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('a', sized(0.25));
    await t.deploy('b', sized(0.25));
    await t.deploy('c', sized(0.75, { priority: 2 }));
    await t.deploy('d', sized(0.75, { priority: 1 }));
    await t.deploy('triage', sized(0.5, { priority: 10 }));
    expect(t.running()).toEqual(['c', 'd', 'triage']);
    expect(t.views('a')[0]?.reason).toMatch(/^preempted by d-[\d.]+ \(priority 1\); /);
    expect(t.events(/^instance\/triage/).join()).toMatch(/preempts d-\d+ on /);
    await t.checkQuiet();
    await t.delete('triage');
    expect(t.running()).toEqual(['a', 'b', 'c', 'd']);
    expect(t.views('a')[0]?.reason).toBe('');
  });

  it('stops nothing for an equal priority, data, or an instance that still would not fit', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('db', sized(0.5, VOLUME));
    await t.deploy('peer', sized(0.5, { priority: 10 }));
    await t.deploy('web', sized(1));
    await t.deploy('triage', sized(1.25, { priority: 10 }), 20);
    expect([t.running(), t.starts()]).toEqual([['db', 'peer', 'web'], 3]);
    await t.deploy('peer', sized(0.5, { priority: 9 }), 10);
    expect(t.running()).toEqual(['db', 'triage']);
  });

  it('two services that outbid each other swap once for each change, and say why', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('a', sized(2, { priority: 1 }));
    await t.deploy('b', sized(2, { priority: 2 }), 10);
    await t.deploy('a', sized(2, { priority: 3 }), 40);
    await t.deploy('b', sized(2, { priority: 3 }), 40);
    expect([t.running(), t.starts()]).toEqual([['a'], 3]);
    expect(t.views('b')[0]?.reason).toMatch(/preempted by a-/);
  });

  it('changes a priority without a restart', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('web', sized(2));
    await t.deploy('web', sized(2, { priority: 10 }));
    await t.deploy('triage', sized(1, { priority: 10 }));
    expect([t.running(), t.starts()]).toEqual([['web'], 1]);
  });

  it.each(['service', 'application'])(
    'keeps the priority of a failed %s (preemption/rollback-keeps-priority)',
    async (kind) => {
      const t = await Tree.start(clusters, 1);
      const apply = async (VERSION: string, priority: number, seconds: number) => {
        const spec = sized(1, { priority, env: { VERSION }, update: { deadline: '20s' } });
        if (kind === 'service') await t.deploy('till', { ...spec, ...cpu(2) }, 0);
        else await t.submit(applicationRequest('till', { app: spec, ui: sized(1, { priority }) }));
        await t.run(seconds);
      };
      t.breakVersion('2');
      await apply('1', 0, 20);
      const before = t.versions();
      await apply('2', 50, 45);
      expect(t.outcomes(kind === 'service' ? 'till' : 'till-app')).toContain('failed');
      await t.deploy('ads', sized(1, { priority: 10 }), 10);
      expect(t.versions()).toEqual(before);
    },
  );

  it('stops nothing for a program that cannot be downloaded (preemption/stage-before-evict)', async () => {
    const t = await Tree.start(clusters, 1);
    const { host } = must(t.world.nodes[0], 'a node');
    host.download = async ({ spec }) => {
      if (spec.env.IMAGE === 'typo') throw new CodedError('image_not_found', 'typo');
    };
    await t.deploy('web', sized(2));
    await t.deploy('triage', sized(1, { priority: 10, env: { IMAGE: 'typo' } }), 30);
    expect([t.running(), t.starts()]).toEqual([['web'], 1]);
    await t.deploy('triage', sized(1, { priority: 10 }), 30);
    expect(t.running()).toEqual(['triage']);
  });

  it('checks the priorities again before it evicts, also after a power cut', async () => {
    const t = await Tree.start(clusters, 1);
    const node = must(t.world.nodes[0], 'a node');
    await t.deploy('web', sized(2));
    const finish = t.delayDownloadsOf('triage');
    await t.deploy('triage', sized(1, { priority: 10 }));
    await t.deploy('web', sized(2, { priority: 10 }));
    node.cutPower();
    finish();
    node.start();
    await t.run(30);
    expect([t.running(), t.starts()]).toEqual([['web'], 2]);
  });

  it('does not overcommit a node whose victim was updated during the download', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('web', sized(2));
    const finish = t.delayDownloadsOf('triage');
    await t.deploy('triage', sized(1, { priority: 10 }));
    await t.deploy('web', sized(2, { env: { VERSION: '2' } }), 15);
    finish();
    await t.run(60);
    expect(t.running()).toEqual(['triage']);
  });

  it.each([{ uses: [{ service: 'web' }] }, { dependsOn: [{ service: 'web' }] }])(
    'spares the service in %j (preemption/spare-dependencies)',
    async (needs) => {
      const t = await Tree.start(clusters, 1);
      await t.deploy('web', sized(1, { ports: [{ name: 'http' }] }));
      for (const name of ['a', 'b']) await t.deploy(name, sized(0.5));
      await t.deploy('triage', sized(1, { priority: 10, ...needs }), 10);
      expect(t.running()).toEqual(['triage', 'web']);
    },
  );

  it('takes a host port from its lower-priority user', async () => {
    const t = await Tree.start(clusters, 1);
    const port = { ports: [{ name: 'http', hostPort: 8080 }] };
    await t.deploy('web', sized(0.25, port));
    await t.deploy('other', sized(1));
    await t.deploy('triage', sized(0.25, { priority: 10, ...port }), 10);
    expect(t.running()).toEqual(['other', 'triage']);
  });

  it('preempts for the update of a database that has grown', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('db', sized(1, { priority: 10, ...VOLUME }));
    await t.deploy('a', sized(0.5));
    await t.deploy('b', sized(0.5, { priority: 1 }), 15);
    await t.deploy('db', sized(1.5, { priority: 10, ...VOLUME }), 30);
    expect([t.running(), t.outcomes('db')]).toEqual([
      ['b', 'db'],
      ['worked', 'worked'],
    ]);
  });

  it('does not roll back a version whose instance is preempted (preemption/no-failed-rollout)', async () => {
    const t = await Tree.start(clusters, 1);
    const update = { provenAfter: '20s', deadline: '30s' };
    await t.deploy('web', sized(1, { update }), 30);
    await t.deploy('web', sized(1, { update, env: { VERSION: '2' } }), 8);
    await t.deploy('triage', sized(2, { priority: 10 }), 120);
    expect(t.running()).toEqual(['triage']);
    await t.delete('triage');
    await t.run(40);
    expect([t.running(), t.outcomes('web')]).toEqual([['web'], ['worked', 'worked']]);
  });

  it('preempts an application as a whole, and for one (preemption/whole-applications)', async () => {
    const t = await Tree.start(clusters, 1);
    await t.submit(applicationRequest('ads', { web: sized(1), cache: sized(0.25) }));
    await t.submit(applicationRequest('till', { db: sized(0.25, VOLUME), app: sized(0.5) }));
    await t.run(10);
    const urgent = sized(0.5, { priority: 10 });
    await t.submit(applicationRequest('aid', { api: urgent, map: urgent }));
    await t.run(15);
    expect(t.running()).toEqual(['aid-api', 'aid-map', 'till-app', 'till-db']);
    await t.checkQuiet();
  });

  it.each([
    { free: 0, broken: 'db' },
    { free: 0.5, broken: 'db' },
    { free: 0, broken: 'web' },
  ])(
    'stops nothing until $broken of an application is downloaded, with $free cores free (preemption/stage-before-evict)',
    async ({ broken, free }) => {
      const t = await Tree.start(clusters, 1);
      await t.deploy('till', sized(2 - free));
      t.breakVersion('typo');
      const apply = async (VERSION: string) => {
        const member = (name: string, more: object = {}) =>
          sized(0.5, { priority: 10, env: name === broken ? { VERSION } : {}, ...more });
        const web = member('web', { dependsOn: [{ service: 'db' }] });
        await t.submit(applicationRequest('aid', { db: member('db'), web }));
        await t.run(30);
      };
      await apply('typo');
      expect([t.running(), t.starts()]).toEqual([['till'], 1]);
      await apply('1');
      expect(t.running()).toEqual(['aid-db', 'aid-web']);
    },
  );

  it('preempts for a member that another one waits for in free capacity', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('till', sized(1.5));
    const app = sized(0.5, { priority: 10, dependsOn: [{ service: 'db' }] });
    await t.submit(applicationRequest('aid', { app, db: sized(1, { priority: 10 }) }));
    await t.run(15);
    expect(t.running()).toEqual(['aid-app', 'aid-db']);
  });

  it('names no instance of another namespace (preemption/names-stay-private)', async () => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('web', sized(2));
    await t.deploy('triage.city', sized(1, { priority: 10 }));
    const ofVictim = [...t.events(/^instance\/web/), ...t.views('web').map((one) => one.reason)];
    expect(ofVictim.join()).toContain('preempted by a service of another namespace (priority 10)');
    expect(ofVictim.join()).not.toMatch(/triage|city_/);
    expect(t.events(/^instance\/city_/).join()).toContain('preempts an instance of another');
    expect(t.events(/^instance\/city_/).join()).not.toContain('web');
    expect(t.events(/^(node|cluster)\//).join()).toMatch(/city_triage-\d+ .* preempts web-\d+/);
  });
});

describe('a root with three sites', () => {
  it('uses free capacity first, and places a victim elsewhere (preemption/last-resort)', async () => {
    const t = await Tree.start(3, 1);
    await t.deploy('web', cpu(1, { replicas: 2, placement: { policy: 'spread' } }));
    await t.deploy('first', cpu(2, { priority: 10 }));
    expect(t.starts()).toBe(3);
    await t.deploy('second', cpu(2, { priority: 10 }), 15);
    expect(t.running()).toEqual(['first', 'second', 'web', 'web']);
  });

  it('finds the site with the lowest priority from the summaries alone', async () => {
    const t = await Tree.start(3, 1);
    await t.deploy('db', cpu(2, { placement: { cluster: 'c1' }, ...VOLUME }));
    await t.deploy('till', cpu(2, { placement: { cluster: 'c2' }, priority: 5 }));
    await t.deploy('ads', cpu(2, { placement: { cluster: 'c3' }, priority: 1 }));
    await t.deploy('triage', cpu(2, { priority: 10 }));
    expect(t.running()).toEqual(['db', 'till', 'triage']);
    expect(t.events(/^instance\/triage/).join()).not.toContain('REFUSED');
  });

  it('does not choose an offline site (preemption/same-constraints)', async () => {
    const t = await Tree.start(2, 1);
    await t.deploy('till', cpu(2, { placement: { cluster: 'c1' }, priority: 5 }));
    await t.deploy('ads', cpu(2, { placement: { cluster: 'c2' } }));
    t.cutOff('c2');
    await t.run(20);
    await t.deploy('triage', cpu(2, { priority: 10 }));
    expect(t.places('triage')).toEqual(['c1/n1']);
  });
});

it('an offline site preempts by itself when it loses a node', async () => {
  const t = await Tree.start(1, 2);
  await t.deploy('till', cpu(2, { priority: 10 }));
  await t.deploy('ads', cpu(2));
  t.cutOff('c1');
  t.world.node(must(t.places('till')[0], 'a node')).cutPower();
  await t.run(90);
  expect(t.running()).toEqual(['till']);
});

it('refuses a priority above the maximum on every route (preemption/within-namespace-maximum)', async () => {
  const t = await Tree.start(0, 1);
  const [high, low] = [cpu(0.25, { priority: 50 }), cpu(0.25, { env: { VERSION: '2' } })];
  for (const spec of [high, low]) {
    await t.submit(applicationRequest('shop', { web: spec }));
    await t.deploy('web', spec, 30);
  }
  await t.deploy('kept', high);
  await t.allow('default', 49);
  const requests: ClientRequest[] = [
    { type: 'applyService', name: 'new', labels: {}, spec: specOf(high) },
    { type: 'rollbackService', name: 'web' },
    applicationRequest('other', { web: high }),
    { type: 'rollbackApplication', name: 'shop' },
  ];
  for (const request of requests)
    expect(await t.world.submit(t.root, request), request.type).toMatchObject({
      error: { code: 'priority_not_allowed' },
    });
  expect(t.events(/^service\/kept/)).toContain('still has priority 50: no longer allowed');
});

it('refuses different priorities in an application on one node (preemption/one-priority)', async () => {
  const t = await Tree.start(0, 1);
  const members = { web: cpu(0.25, { priority: 10 }), cache: cpu(0.25) };
  expect(await t.world.submit(t.root, applicationRequest('shop', members))).toMatchObject({
    error: { what: expect.stringContaining('the same priority') },
  });
  await t.submit(applicationRequest('shop', members, true));
});

describe('a rollback at a site (preemption/rollback-keeps-priority)', () => {
  const rollBack = async (t: Tree, name: string) => {
    await t.submit({ type: 'rollbackService', name: `parent:${name}` }, t.world.orchestrator('c1'));
    await t.run(25);
  };

  it('restores neither an earlier priority nor an earlier maximum count', async () => {
    const t = await Tree.start(1, 1);
    await t.deploy('web', perSite(0.25, '1', { priority: 50, ...upTo(6) }), 20);
    await t.deploy('web', perSite(0.25, '2', upTo(2)), 40);
    expect(t.outcomes('web')).toEqual(['worked', 'worked']);
    t.overload('web');
    await rollBack(t, 'web');
    expect(t.versions()).toEqual(['web@1', 'web@1']);
    await t.deploy('till', perSite(2, '1', { priority: 10 }), 10);
    expect(t.running()).toEqual(['till']);
  });

  it('preempts nothing for a version that had a higher priority', async () => {
    const t = await Tree.start(1, 1);
    await t.deploy('ads', perSite(2, '1', { priority: 50 }), 20);
    await t.deploy('ads', perSite(0.25, '2'), 20);
    await t.deploy('till', perSite(1.5, '1', { priority: 10 }));
    await rollBack(t, 'ads');
    expect(t.versions()).toEqual(['ads@2', 'till@1']);
  });

  it('follows the priority and the maximum count that the parent sets afterwards', async () => {
    const t = await Tree.start(1, 1);
    t.overload('web');
    for (const version of ['1', '2']) await t.deploy('web', perSite(0.5, version, upTo(2)), 30);
    await rollBack(t, 'web');
    await t.deploy('web', perSite(0.5, '2', { priority: 50, ...upTo(1) }), 10);
    await t.deploy('ads', perSite(2, '1', { priority: 10 }), 10);
    expect(t.versions()).toEqual(['web@1']);
  });
});

it.each([1.5, 0.75])(
  'a victim of %d cores returns with the version that its offline site has (site-versions/resume-before-update)',
  async (cores) => {
    const t = await Tree.start(1, 1);
    const site = t.world.orchestrator('c1');
    const spec = { maxPriority: 10 };
    await t.submit(
      { type: 'applyResource', kind: 'Namespace', name: 'default', labels: {}, spec },
      site,
    );
    await t.deploy('till', perSite(cores, '1'), 20);
    const repair = t.breakVersion('2', 'image_unavailable');
    await t.deploy('till', perSite(cores, '2'));
    t.cutOff('c1');
    const aid = specOf(cpu(2, { priority: 10 }));
    await t.submit({ type: 'applyService', name: 'aid', labels: {}, spec: aid }, site);
    await t.run(20);
    expect(t.running()).toEqual(['aid']);
    await t.submit({ type: 'deleteService', name: 'aid' }, site);
    await t.run(20);
    expect(t.versions()).toEqual(['till@1']);
    repair();
    await t.run(60);
    expect(t.versions()).toEqual(['till@2']);
  },
);

it('an offline site that loses a node during a download runs the old version (site-versions/resume-before-update)', async () => {
  const t = await Tree.start(1, 2);
  await t.deploy('till', perSite(0.5, '1'), 20);
  const repairs = [0, 1].map((node) => t.breakVersion('2', 'image_unavailable', node));
  await t.deploy('till', perSite(0.5, '2'));
  t.cutOff('c1');
  must(
    t.world.nodes.find(({ host }) => host.running().length > 0),
    'the node of the till',
  ).cutPower();
  await t.run(30);
  expect(t.versions()).toEqual(['till@1']);
  for (const repair of repairs) repair();
  await t.run(90);
  expect(t.versions()).toEqual(['till@2']);
});

it.each([0, 1])(
  'an autoscaler leaves freed capacity to a victim, with %i sites (autoscaling/victims-first)',
  async (clusters) => {
    const t = await Tree.start(clusters, 1);
    await t.deploy('till', perSite(1, '1'));
    t.overload('ads');
    await t.deploy('ads', perSite(0.5, '1', upTo(4)), 30);
    await t.deploy('aid', perSite(1, '1', { priority: 10 }), 30);
    expect(t.running()).toEqual(['ads', 'ads', 'aid']);
    await t.delete('aid');
    expect(t.running()).toEqual(['ads', 'ads', 'till']);
    await t.deploy('aid', perSite(0.75, '1', { priority: 10 }), 30);
    await t.delete('till');
    await t.delete('aid');
    expect(t.running()).toEqual(['ads', 'ads', 'ads', 'ads']);
  },
);

it('does not leave a victim with only its downloading successor', async () => {
  const t = await Tree.start(1, 1);
  await t.deploy('till', perSite(1, '1'), 20);
  t.breakVersion('2', 'image_unavailable');
  await t.deploy('till', perSite(0.5, '2'));
  await t.deploy('aid', perSite(1.25, '1', { priority: 10 }), 20);
  expect(t.running()).toEqual(['aid']);
  await t.delete('aid');
  expect(t.versions()).toEqual(['till@1']);
});

it('a preempted application returns with the version that its site has', async () => {
  const t = await Tree.start(1, 1);
  t.breakVersion('2', 'image_unavailable');
  for (const version of ['1', '2']) {
    const member = perSite(0.75, version);
    await t.submit(applicationRequest('till', { app: member, ui: member }));
    await t.run(30);
  }
  await t.deploy('aid', perSite(2, '1', { priority: 10 }), 20);
  expect(t.running()).toEqual(['aid']);
  await t.delete('aid');
  expect(t.versions()).toEqual(['till-app@1', 'till-ui@1']);
});

it.each([1, 2])('random services and faults keep the invariants, seed %i', async (seed) => {
  await runSeed('preemption', seed);
});
