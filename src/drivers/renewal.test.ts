import { describe, expect, it } from 'vitest';
import { MachineLoop } from '../async/machine-loop.ts';
import { CLOCK_SKEW_MAX_MS } from '../core/base/clock-history.ts';
import { Prng } from '../core/base/prng.ts';
import type { Validity } from '../core/model/messages/renewal.ts';
import { silentLogger } from '../ports/logger.ts';
import { Renewal } from './renewal.ts';

const DAY_MS = 86_400_000;

/** A clock that jumps to its next timer. */
class TimerQueue {
  now = 0;
  timer: { atMs: number; callback: () => void } | null = null;

  nowMs(): number {
    return this.now;
  }

  elapsedMs(): number {
    return this.now;
  }

  startTimer(delayMs: number, callback: () => void): () => void {
    const timer = { atMs: this.now + delayMs, callback };
    this.timer = timer;
    return () => {
      if (this.timer === timer) this.timer = null;
    };
  }

  /** Runs timers until `done`; each renewal settles before the next timer. */
  async runUntil(done: () => boolean): Promise<void> {
    for (let i = 0; i < 10_000 && !done(); i++) {
      const { timer } = this;
      if (timer === null) throw new Error('nothing is planned any more');
      this.timer = null;
      this.now = timer.atMs;
      timer.callback();
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(done()).toBe(true);
  }
}

function start(renew: () => Promise<Validity>, validity: Validity, checkMs = DAY_MS / 4) {
  const clock = new TimerQueue();
  const failures: unknown[] = [];
  const random = new Prng(7);
  const renewal = new Renewal(
    {
      clock,
      loop: new MachineLoop({ clock, logger: silentLogger }),
      random,
      renew,
      onFailure: (error) => failures.push(error),
    },
    validity,
    checkMs,
  );
  renewal.start();
  return { clock, renewal, failures };
}

describe('renewal', () => {
  it('renews after two thirds of each validity, for years', async () => {
    const renewedAtMs: number[] = [];
    const { clock } = start(
      async () => {
        renewedAtMs.push(clock.now);
        return { issuedAtMs: clock.now, notAfterMs: clock.now + 90 * DAY_MS };
      },
      { issuedAtMs: 0, notAfterMs: 90 * DAY_MS },
    );
    await clock.runUntil(() => renewedAtMs.length === 10);
    const gapsMs = renewedAtMs.map((atMs, i) => atMs - (renewedAtMs[i - 1] ?? 0));
    for (const gapMs of gapsMs) {
      expect(gapMs).toBeGreaterThanOrEqual(60 * DAY_MS);
      expect(gapMs).toBeLessThan(68 * DAY_MS);
    }
  });

  it('tries again until the parent is back, and reports each failure', async () => {
    let tries = 0;
    const { clock, failures } = start(
      async () => {
        tries++;
        if (clock.now < 80 * DAY_MS) throw new Error('parent is away');
        return { issuedAtMs: clock.now, notAfterMs: clock.now + 90 * DAY_MS };
      },
      { issuedAtMs: 0, notAfterMs: 90 * DAY_MS },
    );
    await clock.runUntil(() => clock.now >= 80 * DAY_MS && failures.length === tries - 1);
    expect(failures.length).toBeGreaterThan(24);
    expect(clock.now).toBeLessThan(80 * DAY_MS + 6 * 3_600_000);
  });

  it('notices a clock that was set forward, and pauses if each new certificate is due at once', async () => {
    let renewals = 0;
    const { clock } = start(
      async () => {
        renewals++;
        return { issuedAtMs: 0, notAfterMs: clock.now + 1 };
      },
      { issuedAtMs: 0, notAfterMs: 90 * DAY_MS },
    );
    clock.now = 100 * DAY_MS;
    const startedMs = clock.now;
    if (clock.timer) clock.timer = { ...clock.timer, atMs: clock.now };
    await clock.runUntil(() => renewals === 5);
    expect(clock.now - startedMs).toBeGreaterThanOrEqual(20_000);
  });

  it('leaves a third of a short lifetime for retries, also if the certificate is dated back', async () => {
    const lifetimeMs = 12_000;
    const issue = (nowMs: number) => ({
      issuedAtMs: nowMs - CLOCK_SKEW_MAX_MS,
      notAfterMs: nowMs + lifetimeMs,
    });
    const renewedAtMs: number[] = [];
    const { clock } = start(async () => {
      renewedAtMs.push(clock.now);
      return issue(clock.now);
    }, issue(0));
    await clock.runUntil(() => renewedAtMs.length === 10);
    for (const [i, atMs] of renewedAtMs.slice(1).entries()) {
      const ageMs = atMs - (renewedAtMs[i] ?? 0);
      expect(ageMs).toBeGreaterThanOrEqual((lifetimeMs * 2) / 3);
      expect(ageMs).toBeLessThanOrEqual((lifetimeMs * 3) / 4);
    }
  });

  it('renews within seconds when the clock is set from 1970 to the current date', async () => {
    const clock = new TimerQueue();
    let stepMs = 0;
    clock.nowMs = () => clock.now + stepMs;
    let isRenewed = false;
    const renew = async () => {
      isRenewed = true;
      return { issuedAtMs: stepMs, notAfterMs: stepMs + 90 * DAY_MS };
    };
    const loop = new MachineLoop({ clock, logger: silentLogger });
    const components = { clock, loop, random: new Prng(7), renew, onFailure: () => undefined };
    new Renewal(components, { issuedAtMs: 0, notAfterMs: 90 * DAY_MS }).start();
    stepMs = Date.UTC(2026, 0);
    await clock.runUntil(() => isRenewed);
    expect(clock.now).toBeLessThanOrEqual(5_000);
  });

  it('stops', () => {
    const { clock, renewal } = start(() => Promise.reject(new Error('never')), {
      issuedAtMs: 0,
      notAfterMs: DAY_MS,
    });
    renewal.stop();
    expect(clock.timer).toBeNull();
  });
});
