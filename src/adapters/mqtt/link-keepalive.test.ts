/** links/keepalive-converges, in virtual time. `npm run bench -- uplink` uses Linux's NAT. */
import { expect, it } from 'vitest';
import type { Clock } from '../../ports/clock.ts';
import { KeepaliveSearch } from '../../services/links/core/keepalive.ts';
import { LinkKeepalive } from './link-keepalive.ts';

const DAY_S = 86_400;

interface Middlebox {
  timeoutS: number;
  /** `lenient` creates a mapping again from inside, and `proxy` sees no TCP keepalives. */
  readonly type: 'strict' | 'lenient' | 'proxy';
}

/** A child behind a middlebox, in steps of one second. */
class Path {
  readonly search = new KeepaliveSearch();
  losses = 0;
  unreachableS = 0;
  readonly #box: Middlebox;
  readonly #heartbeatS: number;
  #nowS = 0;
  #mappedAtS = 0;
  #packetAtS = 0;
  #probeS = 0;
  #echoAtS = 0;
  #timer: { readonly atS: number; readonly action: () => void } | null = null;
  #keepalive: LinkKeepalive | null = null;

  constructor(box: Middlebox, heartbeatS: number) {
    this.#box = box;
    this.#heartbeatS = heartbeatS;
    this.#connect();
  }

  run(seconds: number): this {
    [this.losses, this.unreachableS] = [0, 0];
    for (let passed = 0; passed < seconds; passed += 1) {
      this.#nowS += 1;
      if (!this.#isMapped) this.unreachableS += 1;
      if (this.#nowS === this.#echoAtS && this.#isMapped) {
        this.#mappedAtS = this.#packetAtS = this.#nowS;
        this.#keepalive?.echoReceived();
      }
      if (this.#timer && this.#timer.atS <= this.#nowS) this.#fireTimer();
      if (this.#nowS % this.#heartbeatS === 0) this.#exchange();
      if (this.#nowS - this.#packetAtS < this.#probeS) continue;
      if (this.#box.type === 'proxy') this.#packetAtS = this.#nowS;
      else this.#send();
    }
    return this;
  }

  fail(): void {
    this.losses += 1;
    this.#keepalive?.closed(true);
    this.#connect();
  }

  get #isMapped(): boolean {
    return this.#nowS - this.#mappedAtS < this.#box.timeoutS;
  }

  #fireTimer(): void {
    const timer = this.#timer;
    this.#timer = null;
    timer?.action();
  }

  #send(): boolean {
    const passes = this.#isMapped || this.#box.type === 'lenient';
    if (passes) this.#mappedAtS = this.#packetAtS = this.#nowS;
    else this.fail();
    return passes;
  }

  #exchange(): void {
    if (this.#send()) this.#keepalive?.heard();
  }

  #connect(): void {
    const elapsedMs = () => 1_000 * this.#nowS;
    const startTimer: Clock['startTimer'] = (delayMs, action) => {
      this.#timer = { atS: this.#nowS + delayMs / 1_000, action };
      return () => {
        this.#timer = null;
      };
    };
    this.#mappedAtS = this.#packetAtS = this.#nowS;
    this.#echoAtS = 0;
    this.#keepalive = new LinkKeepalive({
      clock: { elapsedMs, startTimer },
      search: this.search,
      setTcpKeepalive: (intervalMs) => {
        this.#probeS = intervalMs / 1_000;
      },
      ping: () => this.#exchange(),
      requestEcho: (afterMs) => {
        if (this.#send()) this.#echoAtS = this.#nowS + afterMs / 1_000;
      },
    });
    this.#keepalive.expectHeartbeats(1_000 * this.#heartbeatS);
  }
}

const CASES = [
  [30, 25_000],
  [60, 50_000],
  [120, 105_000],
  [300, 160_000],
] as const;

it.each(
  CASES.flatMap((one) => (['strict', 'lenient'] as const).map((type) => [type, ...one] as const)),
)('stays reachable behind a %s NAT that forgets after %i s', (type, timeoutS, intervalMs) => {
  const path = new Path({ type, timeoutS }, 300).run(10 * DAY_S - 1);
  expect(path.search.current).toEqual({ intervalMs, probe: 'tcp' });
  expect(path.losses).toBeLessThanOrEqual(type === 'strict' ? 10 : 0);
  expect(path.unreachableS / 10).toBeLessThanOrEqual(70);
});

it('uses pings through a proxy that closes quiet connections', () => {
  const path = new Path({ type: 'proxy', timeoutS: 60 }, 300).run(3_600);
  expect(path.search.current).toEqual({ intervalMs: 25_000, probe: 'ping' });
  expect(path.run(DAY_S / 2)).toMatchObject({ losses: 0, unreachableS: 0 });
});

it('keeps a standard link open behind a NAT that forgets between two heartbeats', () => {
  const path = new Path({ type: 'strict', timeoutS: 15 }, 24).run(600);
  expect(path.run(DAY_S / 2)).toMatchObject({ losses: 0, unreachableS: 0 });
});

it('keeps its interval after single outages', () => {
  const path = new Path({ type: 'strict', timeoutS: 300 }, 300).run(3_600);
  for (let outage = 0; outage < 10; outage += 1) path.run(1_000).fail();
  expect(path.search.current.intervalMs).toBe(160_000);
});

it.each(['strict', 'lenient'] as const)('follows a %s NAT whose timeout shrinks', (type) => {
  const box = { type, timeoutS: 300 };
  const path = new Path(box, 300).run(3_600);
  box.timeoutS = 30;
  path.run(type === 'strict' ? 3_600 : DAY_S);
  expect(path.run(DAY_S / 2)).toMatchObject({ losses: 0, unreachableS: 0 });
});
