import { expect, test } from 'vitest';
import { VirtualClock } from '../sim/memory/clock.ts';
import { MachineLoop } from './machine-loop.ts';

function startLoop() {
  const clock = new VirtualClock(123);
  const lines: string[] = [];
  const warn = ({ problem }: Record<string, unknown>, message: string) =>
    void lines.push(`${message}: ${problem}`);
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      await new Promise(setImmediate);
      clock.advance(1_000);
    }
    await new Promise(setImmediate);
  };
  return { clock, lines, pass, loop: new MachineLoop({ clock, logger: { warn } }) };
}

test('machine/probes-are-independent, machine/one-run-per-probe', async () => {
  const { lines, loop, pass } = startLoop();
  const counts = { mount: 0, timeouts: 0, firewall: 0 };
  let respond = (): void => undefined;
  const mount = loop.add({
    subject: 'the mount',
    everyMs: 10_000,
    run: () => {
      counts.mount += 1;
      return new Promise<void>((resolve) => {
        respond = resolve;
      });
    },
    onTimeout: () => void counts.timeouts++,
  });
  loop.add({ subject: 'the firewall', everyMs: 10_000, run: async () => void counts.firewall++ });
  await pass(60);
  mount.wake();
  expect(counts).toEqual({ mount: 1, timeouts: 1, firewall: 6 });
  expect(lines).toEqual(['cannot check the mount: no response within 20 s']);
  respond();
  await pass(1);
  expect(counts.mount, 'the event during the run is not lost').toBe(2);
});

test('a failed probe is retried before its next turn, and each problem is logged once', async () => {
  const { lines, loop, pass } = startLoop();
  let runs = 0;
  const run = async () => {
    if (++runs <= 3) throw new Error('nft is busy');
  };
  loop.add({ subject: 'the firewall', everyMs: 60_000, run }).wake();
  await pass(59);
  expect(runs).toBe(4);
  expect(lines).toEqual(['cannot check the firewall: Error: nft is busy']);
});

test('a burst of events causes one run, even of a probe that is not needed otherwise', async () => {
  const { loop, pass } = startLoop();
  let runs = 0;
  const run = () => void runs++;
  const probe = loop.add({ subject: 'the firewall', everyMs: 10_000, isNeeded: () => false, run });
  for (let event = 0; event < 50; event++) probe.wake(1_000);
  await pass(60);
  expect(runs).toBe(1);
});

test('probes share their wake-ups, and a loop without probes has no timer', () => {
  const { clock, loop } = startLoop();
  const probes = [5_000, 10_000, 30_000].map((everyMs) => {
    clock.advance(700);
    return loop.add({ subject: 'anything', everyMs, run: () => undefined });
  });
  let wakeUps = 0;
  for (; clock.elapsedMs() < 60_000; wakeUps++) clock.runNext();
  expect(wakeUps).toBe(12);
  for (const probe of probes) probe.remove();
  probes[0]?.wake(1_000);
  expect(clock.nextAtMs()).toBeNull();
});
