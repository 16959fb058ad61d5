/** A rollout without waves, in which a site goes offline before its verdict (ADR 0025). */

import { describe, expect, test } from 'vitest';
import { noticesOf } from '../../src/core/model/views/notices.ts';
import { AlertTable } from '../../src/features/alerts/core/alerts.ts';
import { hasCauseEnded } from '../../src/features/alerts/core/causes.ts';
import { activeAlertOf, describeAlert } from '../../src/features/alerts/core/problems.ts';
import { findRolloutDelay } from '../../src/services/waves/cli/rollout-progress.ts';
import { Scenario } from './scenario.ts';
import { WaveFleet } from './wave-fleet.ts';

const COMMON = {
  health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } },
  update: { provenAfter: '4s', deadline: '100s' },
};

const SKIP = 'tendril rollout skip application/shop';

function alertsOf({ context }: WaveFleet): string[] {
  const problems = [...context.state.part(AlertTable).problems.values()];
  const own = problems.filter(({ type }) => type === 'UpdateUnconfirmed');
  return own.map((one) => describeAlert(activeAlertOf(one)));
}

describe.each([
  ['a', 'b', 'c'],
  ['north/a', 'north/b', 'south/c'],
])('at the sites %s, %s and %s', (a, b, c) => {
  /** The first site goes silent in its switch. `db` changes too, unless it is version 1. */
  async function silenceFirstSite(till: string, db = '2', common = {}) {
    const fleet = await WaveFleet.start([a, b, c], { ...COMMON, ...common });
    await fleet.run(15);
    await fleet.release({ db, till }, 0);
    while (fleet.sitesThatRan(till).length === 0) await fleet.run(0.25);
    fleet.cutOff(a);
    await fleet.run(130);
    expect(fleet.sitesThatRan(till)).toEqual([a]);
    return fleet;
  }

  test('silent-sites/no-verdict: the release waits, and says for what', async () => {
    const fleet = await silenceFirstSite('2');
    const reason = `${a} went silent during the switch; wait for a report, or continue with ${SKIP}`;
    expect(fleet.view).toMatchObject({ state: 'progressing', reason, silentSites: [a] });
    expect(findRolloutDelay(fleet.view, 0)).toMatchObject({ command: 'skip' });
    expect(fleet.application).toMatchObject({ phase: 'UPDATING', failedUpdate: null });
    expect(noticesOf(fleet.services)?.map(({ text }) => text)).toEqual([reason, reason]);
    expect(alertsOf(fleet)).toEqual([`application shop has an unconfirmed release: ${reason}`]);
    const haveEnded = () =>
      [...fleet.context.state.part(AlertTable).problems.values()].flatMap((one) =>
        one.type === 'UpdateUnconfirmed' ? hasCauseEnded(one, fleet.context) : [],
      );
    expect(haveEnded()).toEqual([false]);
    fleet.reconnect(a);
    await fleet.run(45);
    expect(haveEnded()).toEqual([true]); // its notification still waits for a lasting recovery
    await fleet.run(105);
    expect([fleet.running(), fleet.view.state]).toEqual([`${a}:22 ${b}:22 ${c}:22`, 'complete']);
    expect(alertsOf(fleet)).toEqual([]);
  });

  test('a site that returns with a failure has kept the release from the others', async () => {
    const fleet = await silenceFirstSite('hangs');
    fleet.reconnect(a);
    await fleet.run(90);
    expect([fleet.sitesThatRan('hangs'), fleet.running()]).toEqual([
      [a],
      `${a}:11 ${b}:11 ${c}:11`,
    ]);
  });

  test('the wait and its end by a skip both survive restarts', async () => {
    const fleet = await silenceFirstSite('2');
    const restartParents = async () => {
      for (const one of fleet.world.orchestrators.filter(({ name }) =>
        /^(root|north)$/.test(name),
      )) {
        one.cutPower();
        one.start();
      }
      await fleet.run(130);
    };
    await restartParents();
    expect([fleet.sitesThatRan('2'), alertsOf(fleet).length]).toEqual([[a], 1]);
    await fleet.steer('skip', 2);
    await restartParents();
    expect([fleet.versionsAt(b), fleet.versionsAt(c), alertsOf(fleet)]).toEqual(['2 2', '2 2', []]);
    await expect(fleet.steer('skip')).rejects.toThrow('waits for no silent site');
  });

  test.each([
    { db: '1', till: '3' },
    { db: '3', till: '2' },
  ])('the later release %j does not wait', async (later) => {
    const fleet = await silenceFirstSite('2', '1');
    await fleet.release(later, 90);
    const versions = `${later.db} ${later.till}`;
    expect([fleet.versionsAt(b), fleet.versionsAt(c)]).toEqual([versions, versions]);
  });

  test("a change of another site's values does not end the wait", async () => {
    const fleet = await silenceFirstSite('2');
    await fleet.declare(c, { values: { KEY: 'new' } });
    await fleet.run(90);
    expect([fleet.sitesThatRan('2'), fleet.view.silentSites]).toEqual([[a], [a]]);
  });

  test('a proof elsewhere does not end the wait, and a rollback does not wait', async () => {
    const fleet = await WaveFleet.start([a, b, c], COMMON);
    await fleet.run(15);
    await fleet.release('2', 0);
    while (fleet.sitesThatRan('2').length < 2) await fleet.run(0.25);
    fleet.cutOff(b);
    await fleet.run(130);
    expect([fleet.versionsAt(a), fleet.versionsAt(c)]).toEqual(['2 2', '1 1']);
    await fleet.steer('abort', 45);
    expect([fleet.versionsAt(a), fleet.view.silentSites]).toEqual(['1 1', undefined]);
  });

  test.each([0, 60])('a site that went offline %i s earlier holds nobody up', async (seconds) => {
    const fleet = await WaveFleet.start([a, b, c], COMMON);
    await fleet.run(15);
    fleet.cutOff(a);
    await fleet.run(seconds);
    await fleet.release('2', 100);
    expect([fleet.running(), alertsOf(fleet)]).toEqual([`${a}:11 ${b}:22 ${c}:22`, []]);
  });
});

test('the silence of the last site is not a success', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], COMMON);
  await fleet.release('2', 0);
  while (fleet.sitesThatRan('2').length < 2) await fleet.run(0.25);
  fleet.cutOff('b');
  await fleet.run(130);
  expect([fleet.view.state, alertsOf(fleet).length]).toEqual(['progressing', 1]);
  await fleet.steer('skip');
  expect(fleet.view.state).toBe('complete');
});

/** Lets time pass, and cuts the power of each node that starts the version `hangs`. */
async function takeDownNodes(fleet: WaveFleet, seconds: number): Promise<void> {
  for (let step = 0; step < 4 * seconds; step++) {
    await fleet.run(0.25);
    const versions = fleet.versionsByNode();
    for (const [at, node] of fleet.world.nodes.entries())
      if (versions[at]?.includes('hangs')) node.cutPower();
  }
}

test.each([
  [['a', 'b', 'c'], 'per-site', 'db'],
  [['a', 'b', 'c'], 'per-site', 'till'],
  [['a', 'b', 'c'], 'per-node', 'till'],
  [['north/a', 'north/b', 'south/c'], 'per-site', 'till'],
  [['north/a', 'south/b', 'west/c'], 'per-site', 'till'],
])(
  'at %j, a %s release whose %s takes down its node reaches one more site for each skip',
  async (sites, replicas, member) => {
    const fleet = await WaveFleet.start(sites, { ...COMMON, replicas });
    await fleet.release({ db: '2', till: '2', [member]: 'hangs' }, 0);
    await takeDownNodes(fleet, 130);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(1);
    await fleet.steer('skip', 0);
    await takeDownNodes(fleet, 150);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(2);
  },
);

test('a per-node release that takes down its node spares the next one until a skip', async () => {
  const scenario = await Scenario.boot({ clusters: 1 });
  const { nodes } = scenario.world;
  const release = (VERSION: string) =>
    scenario.apply('agent', { ...COMMON, replicas: 'per-node', env: { VERSION } });
  const findUpdated = () => nodes.filter((_, at) => scenario.versionsByNode()[at]?.includes('2'));
  await release('1');
  await scenario.world.run(15_000);
  await release('2');
  await scenario.world.until(() => findUpdated().length > 0, 10_000, 'a node starts the release');
  findUpdated()[0]?.cutPower();
  await scenario.world.run(130_000);
  expect(findUpdated()).toHaveLength(0);
  const skip = { type: 'steerRollout', kind: 'Service', name: 'agent', action: 'skip' } as const;
  await scenario.world.submit(scenario.root, skip);
  await scenario.world.run(50_000);
  expect(findUpdated()).toHaveLength(2);
});

test('a site whose node was already offline delays no release', async () => {
  const fleet = await WaveFleet.start(['a', 'b'], COMMON);
  fleet.world.nodes[0]?.cutPower();
  await fleet.run(15);
  await fleet.release('2', 15);
  expect(fleet.running()).toBe('b:22');
});

test('a site replaces the instance of a node that it loses during the trial', async () => {
  const scenario = await Scenario.boot({ clusters: 1 }, 2);
  const release = (VERSION: string) =>
    scenario.apply('till', { ...COMMON, replicas: 'per-site', env: { VERSION } });
  const findUpdated = () => scenario.versionsByNode().findIndex((one) => one.includes('2'));
  await release('1');
  await scenario.world.run(15_000);
  await release('2');
  await scenario.world.until(() => findUpdated() >= 0, 10_000, 'a node starts the release');
  scenario.world.nodes[findUpdated()]?.cutPower();
  await scenario.world.run(40_000);
  expect(scenario.versionsByNode().flat()).toEqual(['2']);
});
