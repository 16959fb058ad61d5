import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Addresses } from './addresses.ts';
import { limits } from './limits/limits.ts';
import { Prng, type Random } from './prng.ts';
import { isServerAddress } from './urls.ts';

const CONFIGURED = 'https://configured:7443';
const three = ['https://a:1', 'https://b:1', 'https://c:1'];
const seeds = fc.integer().map((seed) => new Prng(seed));
const middle: Random = { next: () => 0.5 };

const of = (known: readonly string[] = [], random: Random = middle) =>
  new Addresses({ configured: CONFIGURED, learned: known, random });

/** The addresses that are tried in one round, and the delay after it. */
function round(addresses: Addresses, hint: (at: string) => string | null = () => null) {
  const tried: string[] = [];
  for (;;) {
    tried.push(addresses.current);
    const step = addresses.failed(hint(addresses.current));
    if (step.isRoundOver) return { tried, pauseMs: step.pauseMs };
    expect(step.pauseMs).toBeLessThan(50);
  }
}

describe('the next address', () => {
  it('is a found one, which does not become known (failover/candidates-first)', () => {
    const addresses = of(three);
    expect(addresses.suggest(['https://b:1'])).toBe(false);
    expect(addresses.suggest(['https://b:1', 'https://found:1'])).toBe(true);
    expect(addresses.suggest(['https://found:1'])).toBe(false);
    expect(addresses.all).not.toContain('https://found:1');
    const { tried } = round(addresses);
    expect([tried[1], tried.length]).toEqual(['https://found:1', 5]);
    expect(round(addresses).tried[0]).toBe('https://found:1');
    addresses.suggest([]);
    addresses.failed();
    expect(round(addresses).tried).not.toContain('https://found:1');
  });

  it('is the one that works, until it fails (failover/keep-working-replica)', () => {
    const addresses = of(three);
    expect(addresses.current).toBe('https://a:1');
    addresses.succeeded();
    addresses.update(['https://d:1', 'https://a:1']);
    expect(addresses.lost()).toEqual({ pauseMs: 25, isRoundOver: false });
    expect(addresses.current).toBe('https://a:1');
    expect(addresses.all).toEqual(['https://a:1', 'https://d:1', CONFIGURED]);
    addresses.update(['https://d:1']);
    expect(addresses.current).toBe('https://a:1');
    addresses.failed();
    expect(addresses.all).not.toContain('https://a:1');
  });

  it('is each address once in a round, in random order (failover/try-each-once)', async () => {
    const orders = new Set<string>();
    await fc.assert(
      fc.property(seeds, (random) => {
        const addresses = of(three, random);
        const { tried } = round(addresses);
        expect([...tried].sort()).toEqual([...three, CONFIGURED].sort());
        orders.add(tried.slice(1).join());
        expect([...round(addresses).tried].sort()).toEqual([...tried].sort());
      }),
    );
    expect(orders.size).toBe(6);
  });

  it('follows growing delays between rounds, until an address works (failover/growing-back-off)', () => {
    const pauses = (addresses: Addresses) =>
      Array.from({ length: 9 }, () => round(addresses).pauseMs);
    expect(pauses(of(three))).toEqual([100, 250, 500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000]);
    const alone = of();
    expect(pauses(alone).slice(0, 3)).toEqual([100, 250, 500]);
    alone.succeeded();
    expect(round(alone)).toEqual({ tried: [CONFIGURED], pauseMs: 100 });
    const longest = of([], { next: () => 1 - Number.EPSILON });
    expect(Math.max(...pauses(longest))).toBeLessThan(30_000);
  });

  it('is the hint of a replica, even if it is new, but not twice in a round (failover/follow-leader-hint)', () => {
    const addresses = of(three);
    addresses.failed('https://c:1');
    expect(addresses.current).toBe('https://c:1');
    addresses.failed('https://new:1');
    expect(addresses.current).toBe('https://new:1');
    // Its hint was tried in this round already, so the others come first. After the delay, the hint
    // is next.
    expect(round(addresses, () => 'https://c:1').tried).toHaveLength(3);
    expect(addresses.current).toBe('https://c:1');
    expect(addresses.update(three)).toBe(false);
  });

  it('follows growing delays also when connections end early again and again (failover/growing-back-off)', () => {
    const delaysAfterEarlyLosses = (addresses: Addresses, count: number) =>
      Array.from({ length: count }, () => {
        addresses.succeeded();
        return addresses.lostEarly().pauseMs;
      });
    // While the leader changes, each connection is to another replica.
    expect(delaysAfterEarlyLosses(of(three), 5)).toEqual([25, 25, 25, 25, 25]);
    const alone = of();
    expect(delaysAfterEarlyLosses(alone, 10)).toEqual([
      100, 100, 250, 500, 1_000, 2_000, 4_000, 8_000, 15_000, 15_000,
    ]);
    alone.succeeded();
    alone.lost();
    expect(delaysAfterEarlyLosses(alone, 3)).toEqual([100, 100, 250]);
  });

  it('is another one after a timeout', () => {
    const addresses = of(three);
    addresses.succeeded();
    expect(addresses.timedOut()).toMatchObject({ pauseMs: 25 });
    expect(addresses.current).not.toBe('https://a:1');
  });

  it('begins a new round after an address has worked (failover/try-each-once)', () => {
    const addresses = of(three);
    addresses.failed();
    addresses.failed();
    addresses.succeeded();
    expect(round(addresses).tried).toHaveLength(4);
  });

  it('does not follow an endless chain of hints (failover/follow-leader-hint)', () => {
    let count = 0;
    const { tried } = round(of(three), () => `https://endless-${count++}:1`);
    expect(tried.length).toBe(2 * (three.length + 1));
  });

  it('can always be the configured one; the number of addresses is limited (failover/keep-configured-address)', () => {
    const addresses = of();
    expect(addresses.update(three)).toBe(true);
    expect(addresses.update([...three].reverse())).toBe(false);
    expect(addresses.update([CONFIGURED, ...three])).toBe(false);
    expect(addresses.update(three.slice(1))).toBe(true);
    expect(addresses.all).toContain(CONFIGURED);
    addresses.update(Array.from({ length: 100 }, (_, index) => `https://n${index}:1`));
    expect(addresses.all).toHaveLength(limits.orchestratorAddresses + 1);
  });

  it('has a short time to connect in the first rounds, unless it is the only one', () => {
    const addresses = of(three);
    const waits = Array.from({ length: 4 }, () => {
      const { connectMs } = addresses;
      round(addresses);
      return connectMs;
    });
    expect(waits).toEqual([2_000, 4_000, null, null]);
    addresses.succeeded();
    expect(addresses.connectMs).toBe(2_000);
    expect(of().connectMs).toBeNull();
    expect([of(three).isOnly, of().isOnly]).toEqual([false, true]);
  });
});

it.each(['https://h:1', 'https://[::1]:7443', 'https://10.0.0.1'])('%s is an address', (text) => {
  expect(isServerAddress(text)).toBe(true);
});

it.each([
  'http://h:1',
  'https://',
  'https://h/x',
  'https://u@h',
  'https://h?q',
  'https://h#f',
  'https://h\r\nx: y',
  '',
])('%j is not an address', (text) => {
  expect(isServerAddress(text)).toBe(false);
});
