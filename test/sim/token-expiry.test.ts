/** Tokens at a root that reboots with wrong clocks (ADR 0013), in virtual time. */
import { beforeEach, describe, expect, it } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import type { TokenRole } from '../../src/core/model/token.ts';
import { Authenticator } from '../../src/drivers/orchestrator/authenticator.ts';
import { Scenario } from './scenario.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const SECRET = 's'.repeat(43);
let s: Scenario;

beforeEach(async () => {
  s = await Scenario.boot({ clusters: 0 }, 0);
});

const driver = () => must(s.root.driver, 'a root');

async function create(id: string, role: TokenRole, ttlMs: number): Promise<void> {
  const secretHash = driver().core.state.hash(SECRET);
  const terms = { secretHash, expiresAtMs: s.root.clock.nowMs() + ttlMs, uses: null };
  await s.world.submit(s.root, { type: 'createToken', id, role, ...terms });
}

function check(id: string): string {
  const clock = s.root.clock.of({ isOver: false });
  const text = `tdl1.${'0'.repeat(64)}.${id}.${SECRET}`;
  const result = new Authenticator({ clock, driver: driver() }).authenticate(text);
  return result.ok ? 'valid' : result.error.code;
}

async function runFor(ms: number): Promise<void> {
  s.root.clock.jump(ms);
  await s.world.run(2_000);
}

async function reboot(clockStepMs: number): Promise<void> {
  s.root.cutPower();
  s.root.clock.skewMs += clockStepMs;
  s.root.start();
  await s.world.run(2_000);
}

describe('access/expiry-is-final', () => {
  it('keeps tokens expired, with one entry in the log', async () => {
    await create('long', 'admin', 90 * DAY);
    await create('hour', 'admin', HOUR);
    await create('join', 'worker', HOUR);
    const before = driver().core.logPosition.index;
    for (let day = 0; day < 5; day += 1) await runFor(DAY);
    expect(driver().core.logPosition.index).toBe(before + 1);
    await reboot(-30 * DAY);
    expect(['long', 'hour'].map(check)).toEqual(['valid', 'token_expired']);
    const secretHash = driver().core.state.hash(SECRET);
    const join = { name: 'n1', kind: 'node', publicKeyFingerprint: 'k', secretHash } as const;
    const answer = driver().submit({ type: 'registerChild', tokenId: 'join', ...join });
    await runFor(0);
    expect(await answer).toMatchObject({ error: { code: 'token_expired' } });
  });

  it.each([
    [3, 0, 'token_expired'],
    [30, 11, 'valid'],
    [30, 13, 'token_expired'],
  ])(
    'after an expiry in a power cut of %i days and %i steady hours: %s',
    async (days, hours, expected) => {
      await create('days', 'viewer', 2 * DAY);
      await reboot(days * DAY);
      await runFor(hours * HOUR);
      await reboot(-days * DAY);
      expect(check('days')).toBe(expected);
    },
  );
});

it('access/lifetime-is-steady: a token expires although the clock is set back', async () => {
  await create('long', 'admin', 90 * DAY);
  await create('days', 'viewer', 2 * DAY);
  await runFor(DAY);
  s.root.clock.skewMs -= 30 * DAY;
  await runFor(DAY - HOUR);
  expect(check('days')).toBe('valid');
  await runFor(2 * HOUR);
  expect(['long', 'days'].map(check)).toEqual(['valid', 'token_expired']);
});

describe('access/no-lasting-lockout', () => {
  it('accepts old and new tokens after a week with a clock that is years ahead', async () => {
    await create('old1', 'viewer', 90 * DAY);
    await reboot(2_000 * DAY);
    await create('hour', 'viewer', HOUR);
    await runFor(7 * DAY);
    expect(check('old1')).toBe('token_expired');
    await reboot(-2_000 * DAY);
    await create('new1', 'viewer', HOUR);
    expect(['old1', 'new1', 'hour'].map(check)).toEqual(['valid', 'valid', 'token_expired']);
  });

  it('keeps one administrator after a wrong clock that was believed', async () => {
    await create('last', 'admin', 90 * DAY);
    await create('more', 'admin', 60 * DAY);
    await reboot(100 * DAY);
    await runFor(DAY);
    await reboot(-100 * DAY);
    expect(['last', 'more'].map(check)).toEqual(['valid', 'token_expired']);
  });
});
