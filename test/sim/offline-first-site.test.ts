/** A rollout without waves, whose first site goes offline before its verdict (ADR 0151). */
import { describe, expect, test } from 'vitest';
import { WaveFleet } from './wave-fleet.ts';

const COMMON = {
  health: { readiness: { command: ['check'], interval: '2s', threshold: 1 } },
  update: { provenAfter: '4s', deadline: '100s' },
};

describe.each(['', 'north/'])('at the sites %sa and b', (region) => {
  async function releaseHangingTill() {
    const fleet = await WaveFleet.start([`${region}a`, `${region}b`], COMMON);
    await fleet.release({ db: '2', till: 'hangs' }, 5);
    const [first = ''] = fleet.sitesThatRan('hangs');
    return { fleet, first };
  }

  test('a site that returns in time keeps the release from the next one', async () => {
    const { fleet, first } = await releaseHangingTill();
    fleet.cutOff(first);
    await fleet.run(80);
    fleet.reconnect(first);
    await fleet.run(50);
    expect([fleet.sitesThatRan('hangs'), fleet.running()]).toEqual([
      [first],
      `${region}a:11 ${region}b:11`,
    ]);
  });

  test('a site that stays offline is skipped after the deadline', async () => {
    const { fleet, first } = await releaseHangingTill();
    fleet.cutOff(first);
    await fleet.run(120);
    expect(fleet.sitesThatRan('hangs')).toHaveLength(2);
  });

  test('a restarted parent waits for the site to reconnect', async () => {
    const { fleet, first } = await releaseHangingTill();
    const parent = fleet.world.orchestrator(region ? 'north' : 'root');
    parent.cutPower();
    fleet.cutOff(first);
    parent.start();
    await fleet.run(45);
    expect(fleet.sitesThatRan('hangs')).toEqual([first]);
  });
});
