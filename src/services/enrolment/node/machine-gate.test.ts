import { beforeEach, describe, expect, test } from 'vitest';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { enrolmentLimits } from '../core/limits.ts';
import { listUnapproved } from '../core/state.ts';
import { MachineGate } from './machine-gate.ts';

let root: TestOrchestrator;
let clock: VirtualClock;
let gate: MachineGate;
let writes: number;
let runs = 0;

function startGate(): void {
  clock = new VirtualClock();
  gate = new MachineGate({
    clock,
    core: root.core,
    claimLead: () => true,
    submit: async (request) => {
      writes += 1;
      root.request(request);
    },
  });
  gate.start();
}

/** One process of the site. After a power cut, its connection stays half-open. */
function boot(serial?: string, facts: object = {}) {
  const header = JSON.stringify({
    uid: 'card',
    run: `${++runs}`,
    serial,
    macAddresses: [],
    ...facts,
  });
  const box = {
    hasPower: true,
    isConnected: false,
    async dial(address = '192.0.2.1'): Promise<boolean> {
      const close = () => {
        box.isConnected = false;
      };
      const accept = () => {
        box.isConnected = true;
        return { close, isOpen: () => box.isConnected, probe: async () => box.hasPower };
      };
      await gate.admit({ child: 'ulm', header, address, accept, refuse: close });
      return box.isConnected;
    },
  };
  return box;
}

async function connectAndLosePower(serial?: string, facts?: object): Promise<void> {
  const box = boot(serial, facts);
  expect(await box.dial()).toBe(true);
  box.hasPower = false;
}

const reasons = () => listUnapproved(root.core.state).map(({ reason }) => reason);

function approve(name = 'ulm') {
  const machine = listUnapproved(root.core.state)[0]?.id ?? '';
  return root.request({ type: 'approveMachine', machine, name, role: 'cluster' })?.ok;
}

beforeEach(() => {
  root = new TestOrchestrator();
  root.cluster('ulm', ['box']);
  writes = 0;
  startGate();
});

describe('enrolment/refuse-only-on-proof', () => {
  test('power cuts, new addresses and unreadable hardware write nothing', async () => {
    for (const serial of ['a', 'a', undefined]) await connectAndLosePower(serial);
    const box = boot('a', { macAddresses: ['00:00:00:00:00:01'] });
    expect([await box.dial(), await box.dial('192.0.2.2')]).toEqual([true, true]);
    clock.advance(3_600_000);
    expect([reasons(), writes]).toEqual([[], 1]);
  });

  test('a new leader takes over from a voter that still responds', async () => {
    const [first, second] = [boot('a'), boot('b', { uid: 'other' })];
    for (const voter of [first, second, first]) expect(await voter.dial()).toBe(true);
    expect(reasons()).toEqual([]);
  });

  test('a moved card connects, and is listed until it is approved or back', async () => {
    for (const serial of ['a', 'b', 'b']) await connectAndLosePower(serial);
    clock.advance(3_600_000);
    expect(reasons()).toEqual(['ulm: the data directory has moved from a to 192.0.2.1 (b)']);
    expect([approve('graz'), approve()]).toEqual([false, true]);
    for (const serial of ['c', 'b']) await connectAndLosePower(serial);
    expect(reasons()).toEqual([]);
  });

  test('without a serial number, one known adapter identifies the box', async () => {
    for (const [digits, listed] of [
      ['12', 0],
      ['23', 0],
      ['4', 1],
    ] as const) {
      const macAddresses = [...digits].map((digit) => `00:00:00:00:00:0${digit}`);
      await connectAndLosePower(undefined, { macAddresses });
      expect(reasons()).toHaveLength(listed);
    }
  });
});

describe.each([
  ['different', 'a', 'b'],
  ['the same', 'a', 'a'],
  ['unknown', undefined, undefined],
])('copies on %s hardware', (_, first, second) => {
  test('enrolment/refusal-outlasts-session', async () => {
    const [original, copy] = [boot(first), boot(second)];
    await original.dial();
    expect(await copy.dial('192.0.2.2')).toBe(false);
    expect(reasons()[0]).toMatch(/192.0.2.2.* is refused, because 192.0.2.1/);
    const before = writes;
    startGate();
    for (let attempt = 0; attempt < 30; attempt++) {
      clock.advance(20_000);
      expect(await copy.dial()).toBe(false);
    }
    expect([await boot(first).dial(), writes]).toEqual([true, before]);
    clock.advance(150_000);
    expect(reasons()).toEqual([]);
  });

  test('one of two simultaneous copies wins, and an approval swaps them', async () => {
    await connectAndLosePower(first);
    const [original, copy] = [boot(first), boot(second)];
    expect(await Promise.all([original.dial(), copy.dial()])).toEqual([true, false]);
    approve();
    expect([await copy.dial(), original.isConnected, await original.dial()]).toEqual([
      true,
      false,
      false,
    ]);
    root.request({ type: 'revokeSite', child: 'ulm' });
    expect(reasons()).toEqual([]);
  });
});

test('the known box displaces a copy, which a reboot does not let back in', async () => {
  await connectAndLosePower('a');
  expect(await boot('b').dial()).toBe(true);
  await connectAndLosePower('a');
  expect(await boot('b').dial()).toBe(false);
  expect(reasons()).toEqual([expect.stringContaining('(b) is refused')]);
});

test('a flood of copies is refused within the limits of the log and the state', async () => {
  await boot().dial();
  for (let round = 1; round <= 5; round++) {
    for (let index = 0; index < 50; index++) expect(await boot(`${index}`).dial()).toBe(false);
    const { machinesPerMember, machineWrites } = enrolmentLimits;
    expect(writes).toBe(Math.min(round * machineWrites, machinesPerMember));
    clock.advance(30_000);
  }
});

describe('the boxes of a pair', () => {
  const bootPaired = (serial: string, partner: string, epoch: number) =>
    boot(serial, { pair: { epoch, partner: { serial: partner, macAddresses: [] } } });

  test('are both accepted, but a third machine with their data is not', async () => {
    await connectAndLosePower('sn-a');
    for (const [serial, partner, epoch] of [
      ['sn-b', 'sn-a', 3],
      ['sn-a', 'sn-b', 5],
    ] as const) {
      const box = bootPaired(serial, partner, epoch);
      expect(await box.dial()).toBe(true);
      box.hasPower = false;
    }
    expect(reasons()).toEqual([]);
    await bootPaired('sn-x', 'sn-b', 5).dial();
    expect(reasons()).toEqual([expect.stringContaining('has moved from sn-a')]);
  });

  test('are no copies of each other while the former active box is still connected', async () => {
    const [former, active] = [bootPaired('sn-a', 'sn-b', 2), bootPaired('sn-b', 'sn-a', 3)];
    await former.dial();
    expect([await active.dial(), former.isConnected]).toEqual([true, false]);
    expect([await former.dial(), active.isConnected]).toEqual([false, true]);
    expect(reasons()).toEqual([]);
  });
});
