/** Containers without a health check at a one-box site (trial-ports/stay-open). */
import { expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { WaveFleet } from './wave-fleet.ts';

const portsOf = (...numbers: number[]) =>
  numbers.map((containerPort) => ({ name: `tcp-${containerPort}`, containerPort }));
const COMPOSED = { runtime: 'container', image: 'till', health: { engine: {} } };
const REFUSED = 'port 80 refuses connections, but accepted them under the last good release';

/** Version 2 declares the ports 80 and 443, and opens only the first. */
async function openShop(paths = ['ulm'], common = {}) {
  const fleet = await WaveFleet.start(paths, { ...COMPOSED, ...common });
  const release = (VERSION: string, OPENS: string, seconds = 45, ports = portsOf(80, 443)) => {
    const update = { provenAfter: '12s', deadline: '20s', order: 'stop-first' };
    fleet.own.till = { env: { VERSION, OPENS }, ports, update };
    return fleet.release('1', seconds);
  };
  await release('2', '80', 30 * paths.length);
  const [site, box] = [fleet.world.orchestrator('ulm'), must(fleet.world.nodes[0], 'a box')];
  const cutPower = () => {
    for (const machine of [site, box]) machine.cutPower();
    for (const machine of [site, box]) machine.start();
  };
  const till = () =>
    must(
      [...box.host.instances.values()].find(
        (one) => one.isRunning && one.assignment.spec.ports.length > 0,
      ),
      'a till',
    );
  const untilRuns = async (version: string) => {
    for (let step = 0; step < 400 && fleet.versionsAt('ulm') !== `1 ${version}`; step++)
      await fleet.run(0.25);
    expect(fleet.versionsAt('ulm')).toBe(`1 ${version}`);
  };
  return { box, cutPower, fleet, release, till, untilRuns };
}

test('a release that no longer opens a port fails in the first wave, which names it', async () => {
  const rollout = { waves: [{ name: 'first', sites: 'name=ulm' }] };
  const { fleet, release } = await openShop(['ulm', 'wels'], { rollout });
  await release('3', '443');
  expect([fleet.sitesThatRan('3'), fleet.running()]).toEqual([['ulm'], 'ulm:12 wels:12']);
  expect(fleet.view).toMatchObject({ state: 'halted', reason: expect.stringContaining(REFUSED) });
});

test('a port that was never open, or is no longer declared, fails nothing', async () => {
  const { fleet, release } = await openShop();
  await release('3', '80');
  expect(fleet.running()).toBe('ulm:13');
  await release('4', '', 45, portsOf(443));
  expect(fleet.running()).toBe('ulm:14');
  await release('5', '');
  expect([fleet.running(), fleet.view.state]).toEqual(['ulm:15', 'complete']);
});

test('a port may open late, and then counts for the next release', async () => {
  const { box, fleet, release } = await openShop();
  box.host.init.warmUpMs = 12_000;
  await release('3', '80,81', 45, portsOf(80, 81));
  await release('4', '82', 45, portsOf(82));
  expect(fleet.running()).toBe('ulm:14');
  await release('5', '', 45, portsOf(82));
  expect(fleet.running()).toBe('ulm:14');
});

test('a port that closes during the trial fails it, and one that closes later does not', async () => {
  const { box, fleet, release, till, untilRuns } = await openShop();
  await release('3', '80', 0);
  await untilRuns('3');
  await fleet.run(1);
  box.host.stall(till().id);
  await fleet.run(45);
  expect(fleet.running()).toBe('ulm:12');
  await release('4', '80');
  box.host.stall(till().id);
  await fleet.run(45);
  expect([fleet.running(), fleet.application.phase]).toEqual(['ulm:14', 'RUNNING']);
});

test('an offline site judges the port across power cuts before and in the switch', async () => {
  const { box, cutPower, fleet, release, untilRuns } = await openShop();
  box.host.init.warmUpMs = 600_000; // the old program does not get to show its port again
  cutPower();
  await release('3', '', 0);
  await untilRuns('3');
  fleet.cutOff('ulm');
  box.host.init.warmUpMs = 0;
  cutPower();
  await fleet.run(60);
  expect(fleet.running()).toBe('ulm:12');
  fleet.reconnect('ulm');
  await fleet.run(60);
  expect(fleet.application.failedUpdate?.reason).toContain(REFUSED);
});

test('a failed release neither erases nor adds a port', async () => {
  const { box, fleet, release, untilRuns } = await openShop();
  await release('3', '443', 10);
  box.host.init.warmUpMs = 600_000; // nor does the restored program open its port
  await untilRuns('2');
  await fleet.run(5);
  box.host.init.warmUpMs = 0;
  await release('4', '443');
  expect([fleet.sitesThatRan('4'), fleet.running()]).toEqual([['ulm'], 'ulm:12']);
  await release('5', '80');
  expect(fleet.running()).toBe('ulm:15');
});

test('an earlier good program need not open the ports of a later one', async () => {
  const { fleet, release } = await openShop();
  await release('3', '80,443');
  await release('2', '80');
  expect([fleet.running(), fleet.application.failedUpdate]).toEqual(['ulm:12', null]);
});
