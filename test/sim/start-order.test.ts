/** Services that run once and services that wait for them, in virtual time. */
import { describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { serviceView } from '../../src/services/reconcile/core/service-views.ts';
import { Scenario, specOf } from './scenario.ts';

const SECOND = 1_000;
const LAYOUTS = [
  { where: 'on a worker', clusters: 0, replicas: 1 },
  { where: 'at one site', clusters: 1, replicas: 1 },
  { where: 'at every site', clusters: 1, replicas: 'per-site' },
];

describe.each(LAYOUTS)('a migration and its application $where', ({ clusters, replicas }) => {
  // The instances of a lost node are replaced, and a replacement runs the migration again.
  const common = { replicas, restart: { policy: 'never' }, disconnect: { lostAfter: '1h' } };

  async function deploy() {
    const s = await Scenario.boot({ clusters }, 1);
    const node = must(s.world.nodes[0], 'a node');
    const view = (name: string) => {
      const { core } = must(s.root.driver, 'the root');
      const service = must(core.state.services.get(name), name);
      return serviceView(service, core.viewContext(s.root.clock.nowMs()));
    };
    const runs = (name: string) =>
      s.world.until(() => s.ids(name).length > 0, 20 * SECOND, `${name} runs`);
    const applyJob = async (VERSION: string) => {
      await s.apply('job', { ...common, env: { VERSION }, ports: [{}] });
      await runs('job');
    };
    const applyApp = (VERSION: string, service = 'job') =>
      s.apply('app', {
        ...common,
        env: { VERSION },
        update: { deadline: '10s', provenAfter: '1s' },
        dependsOn: [{ service, condition: 'completed' }],
      });
    const endJob = (exitCode: number) => node.host.exit(must(s.ids('job')[0], 'a job'), exitCode);
    await applyApp('1');
    await applyJob('1');
    await s.world.run(2 * SECOND);
    expect(view('app').reason).toContain('waiting for job to complete');
    endJob(0);
    await s.settled();
    return { s, node, view, runs, applyJob, applyApp, endJob };
  }

  it('complete once, and survive a power cut without an orchestrator', async () => {
    const { s, node, runs, view } = await deploy();
    expect([view('job').phase, view('app').phase]).toEqual(['COMPLETED', 'RUNNING']);
    expect(s.views('job')).toMatchObject([{ state: 'COMPLETED', ready: true, endpoints: [] }]);
    node.cutPower();
    s.cutOff(node.name);
    node.start();
    await runs('app');
    s.reconnect(node.name);
    await s.settled();
    expect([view('job').phase, s.starts()]).toEqual(['COMPLETED', 3]);
  });

  it('roll back a migration at its first failure, also offline', async () => {
    const { s, applyJob, endJob, node, view } = await deploy();
    await applyJob('2');
    if (clusters > 0) s.cutOff('c1');
    // Longer than `provenAfter`: a running migration must not count as a version that works.
    await s.world.run(12 * SECOND);
    const id = must(s.ids('job')[0], 'a job');
    endJob(1);
    await s.world.until(() => !node.host.instances.has(id), 3 * SECOND, 'the rollback');
    if (clusters > 0) s.reconnect('c1');
    await s.settled();
    expect(view('job').failedUpdate?.reason).toContain('exited with code 1');
    expect([view('job').phase, s.starts()]).toEqual(['COMPLETED', 3]);
  });

  it('let an update wait beyond its deadline', async () => {
    const { s, applyApp, view } = await deploy();
    await applyApp('2', 'other');
    await s.world.run(25 * SECOND);
    expect(view('app')).toMatchObject({
      failedUpdate: null,
      reason: expect.stringContaining('waiting for other, which has no instance on this node'),
    });
    expect([s.ids('app').length, s.starts()]).toEqual([1, 2]);
  });
});

it('a first version that fails has given up, and a cycle is refused', async () => {
  const s = await Scenario.boot({ clusters: 1 }, 1);
  await s.apply('a', { replicas: 'per-site', restart: { policy: 'never' } });
  await s.world.until(() => s.ids('a').length > 0, 20 * SECOND, 'a runs');
  s.world.nodes[0]?.host.crash(must(s.ids('a')[0], 'an instance'));
  await s.world.run(2 * SECOND);
  const { core } = must(s.root.driver, 'the root');
  const service = must(core.state.services.get('a'), 'a');
  expect(serviceView(service, core.viewContext(s.root.clock.nowMs())).hasGivenUp).toBe(true);

  await s.apply('b', { dependsOn: [{ service: 'a' }] });
  await s.apply('c', { dependsOn: [{ service: 'b' }] });
  const spec = specOf({ dependsOn: [{ service: 'c' }] });
  expect(
    await s.world.submit(s.root, { type: 'applyService', name: 'a', labels: {}, spec }),
  ).toMatchObject({ error: { what: expect.stringContaining('a -> c -> b -> a') } });
});
