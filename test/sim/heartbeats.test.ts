/** Heartbeats of many nodes, in virtual time. */
import { expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import { Scenario } from './scenario.ts';

const SECOND = 1_000;
const NODES = limits.heartbeatsPerSecond + 20;

it('limits the heartbeats of many nodes, and takes only the lost node for silent', async () => {
  const s = await Scenario.boot({ clusters: 0, latencyMs: 200, isUnchecked: true }, NODES);
  const { network } = s.world;
  const silent = () =>
    must(s.root.driver, 'root runs')
      .core.eventsAfter(0)
      .flatMap(({ message, subject }) => (message === 'silent' ? subject : []));
  const heartbeatsPerSecond = async () => {
    const before = network.carried.heartbeats;
    await s.world.run(10 * SECOND);
    return (network.carried.heartbeats - before) / 10;
  };
  // Without instances, the nodes would send a heartbeat only every 24 s.
  const fixInterval = ({ name: child }: { readonly name: string }) =>
    s.world.submit(s.root, { type: 'setReportInterval', child, intervalMs: SECOND });
  for (const node of s.world.nodes) await fixInterval(node);
  await s.world.run(5 * SECOND);
  expect(await heartbeatsPerSecond()).toBeLessThanOrEqual(limits.heartbeatsPerSecond);

  s.cutOff('n1');
  await s.world.until(() => silent().length > 0, 5 * SECOND, 'the node is silent');

  for (const node of s.world.nodes.slice(1, 100)) {
    await s.world.submit(s.root, { type: 'removeChild', child: node.name });
    s.world.remove(node);
  }
  await s.world.run(5 * SECOND);
  expect(await heartbeatsPerSecond()).toBeGreaterThan(0.9 * s.world.nodes.length);
  expect(silent()).toEqual(['node/n1']);
}, 120_000);

it.each([6, 12, 20])('moves nothing when the orchestrator is cut off for %i s', async (seconds) => {
  const s = await Scenario.boot({ clusters: 0 }, 12);
  await s.apply('web', { replicas: 24 });
  await s.settled();
  const ids = s.ids('web');
  for (const { name } of s.world.nodes) s.cutOff(name);
  await s.world.run(seconds * SECOND);
  for (const { name } of s.world.nodes) {
    s.reconnect(name);
    await s.world.run(200);
  }
  await s.settled();
  expect(s.ids('web')).toEqual(ids);
  expect(s.starts()).toBe(24);
});
