import { expect, it, vi } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { MachineLoop } from '../../../async/machine-loop.ts';
import type { RunningInstance } from '../../../core/agent/contract.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { serviceSpecSchema } from '../../../core/model/spec/service.ts';
import { silentLogger } from '../../../ports/logger.ts';
import type {
  ContainerBridge,
  ContainerClient,
  FirewallListener,
  InstanceRules,
} from '../../../ports/network-rules.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { MemoryDisk } from '../../../sim/memory/disk.ts';
import { MemoryStore } from '../../../sim/memory/store.ts';
import { InstanceNetworks } from './instance-networks.ts';

const GATEWAY = '172.17.0.1';
const disk = () => new MemoryDisk(systemClock);

/** A node after its start, and what it does on its machine. */
const DENIED_PID = 13;

async function startNode(
  on: MemoryDisk,
  obstacle: string | null = null,
  taken = new Set<number>(),
  running: ContainerClient | null = null,
  local?: { instances: readonly RunningInstance[]; readonly hasEarlierRules: boolean },
) {
  const clock = new VirtualClock(0);
  const listening: string[] = [];
  let rules: readonly InstanceRules[] = [];
  let port = 5000;
  const firewall = {
    isIntact: true,
    mayStayOpen: false,
    checks: 0,
    restored: 0,
    bridge: null as ContainerBridge | null,
    lacksDockerRules: false as boolean | Error,
    dockerReports: [] as boolean[],
    closedInside: [] as unknown[],
    watch: null as FirewallListener | null,
  };
  const networks = new InstanceNetworks({
    clock,
    loop: new MachineLoop({ clock, logger: silentLogger }),
    connect: () => Promise.reject(new Error('no instance connects')),
    forget: () => undefined,
    readRemoteUsers: async () => new Map(),
    listen: async (place) => {
      if (taken.has(place.port)) throw new Error('EADDRINUSE');
      listening.push(`${place.host}:${place.port}`);
      return { close: () => undefined };
    },
    join: () => undefined,
    abort: () => undefined,
    pickPort: async () => port++,
    logger: silentLogger,
    rules: {
      ...(local && {
        routing: {
          isSupported: async () => true,
          hasEarlierRules: async () => local.hasEarlierRules,
          findDevices: async () => [],
          hasDevice: () => true,
          allowForwarding: async () => true,
          locate: async () => null,
        },
      }),
      findObstacle: async () => obstacle,
      replace: async (all) => {
        rules = all;
        firewall.isIntact = true;
      },
      isIntact: async () => ++firewall.checks > 0 && firewall.isIntact,
      watch: (listener) => {
        firewall.watch = listener;
        return () => {
          firewall.watch = null;
        };
      },
      closeInside: async ({ pid }) => {
        firewall.closedInside.push(pid);
        if (pid === DENIED_PID) throw new Error('nsenter: permission denied');
        return pid ? null : 'no process';
      },
    },
    containerClient: async () => running,
    running: () => local?.instances ?? [],
    socketOwner: () => 8,
    loadDockerRules: async () => ({
      inspect: async () => {
        if (firewall.lacksDockerRules instanceof Error) throw firewall.lacksDockerRules;
        return firewall.lacksDockerRules ? 'missing' : 'present';
      },
      restore: async () => undefined,
    }),
    engine: () => ({ bridge: async () => firewall.bridge }),
    hasContainers: () => firewall.bridge !== null,
    onDockerRules: (areMissing) => firewall.dockerReports.push(areMissing),
    mayStayOpen: () => firewall.mayStayOpen,
    onRestored: () => firewall.restored++,
    store: new MemoryStore(on),
    hostAddress: async (runtime) => (runtime === 'container' ? GATEWAY : null),
  });
  await networks.restore();
  return { clock, firewall, networks, listening, rules: () => rules };
}

const uses = [{ service: 'order-db' }];
const ports = [{ name: 'http', reach: 'services' }];
const assignment = (id: string, spec: object) => ({
  id,
  service: 'shop',
  spec: serviceSpecSchema.parse(spec),
});
const ofProcess = assignment('p-1', { runtime: 'process', command: ['x'], uses, ports });
const ofContainer = assignment('c-1', { runtime: 'container', image: 'x', uses });

it('gives each instance an address for each used service, also after a restart', async () => {
  const machine = disk();
  const first = await startNode(machine);
  const opened = await first.networks.open(ofProcess, { http: 80 });
  expect(opened.network?.hosts).toEqual({ 'order-db': '127.77.19.136' });
  await opened.network?.admit({ uid: 7 });
  const { network } = await first.networks.open(ofContainer, {});
  expect(network?.hosts).toEqual({ 'order-db': '198.18.19.137' });
  await network?.admit({ address: '172.17.0.2' });

  const second = await startNode(machine, null, new Set(), { address: '172.17.0.2' });
  expect(second.listening).toEqual(['127.77.19.136:5000', `${GATEWAY}:5001`]);
  expect(second.rules()).toEqual(first.rules());
  expect(second.rules()).toMatchObject([
    { client: { uid: 7 }, closed: [{ port: 80, reach: 'services' }] },
    { client: { address: '172.17.0.2' }, services: [{ listener: { host: GATEWAY } }] },
  ]);
  expect(second.networks.variablesOf('p-1')).toEqual({
    ORDER_DB_HOST: '127.77.19.136',
    ORDER_DB_PORT: '5000',
    ORDER_DB_ADDRESS: '127.77.19.136:5000',
  });
  for (const id of ['p-1', 'c-1']) await second.networks.remove(id);
  expect(second.rules()).toEqual([]);
});

it('keeps the closed ports and the addresses of instances if their documents are damaged', async () => {
  const machine = disk();
  const first = await startNode(machine);
  await (await first.networks.open(ofProcess, { http: 80 })).network?.admit({ uid: 7 });
  for (const name of ['network-rules.json', 'used-services.json'])
    machine.content.documents.set(name, new Uint8Array());
  const second = await startNode(machine);
  expect(second.listening).toEqual(['127.77.19.136:5000']);
  expect(second.rules()).toEqual(first.rules());
});

it('opens a port that was taken during a restart as soon as it is free', async () => {
  const machine = disk();
  const first = await startNode(machine);
  await (await first.networks.open(ofProcess, { http: 80 })).network?.admit({ uid: 7 });
  await first.networks.open(ofContainer, {});
  const taken = new Set([5000, 5001]);
  // The removal of another instance saves all places, also the taken ones.
  const second = await startNode(machine, null, taken);
  await second.networks.remove('c-1');
  second.clock.advance(5_000);

  const { clock, listening, rules } = await startNode(machine, null, taken);
  clock.advance(5_000);
  expect(rules()).toMatchObject([{ services: [] }]);
  taken.clear();
  await vi.waitUntil(() => {
    clock.advance(5_000);
    return rules()[0]?.services.length === 1;
  });
  expect(listening).toEqual(['127.77.19.136:5000']);
  expect(rules()).toEqual(first.rules());
});

it('forgets an instance at the next attempt if the disk is full', async () => {
  const machine = disk();
  const { networks, rules } = await startNode(machine);
  const { network } = await networks.open(ofProcess, { http: 80 });
  await network?.admit({ uid: 7 });
  await networks.open(ofContainer, {}); // it has no rules yet
  for (const id of ['p-1', 'c-1']) {
    machine.failure = new CodedError('disk_full');
    await expect(networks.remove(id)).rejects.toBe(machine.failure);
    machine.failure = null;
    await networks.remove(id);
  }
  expect(rules()).toEqual([]);
  expect(await startNode(machine)).toMatchObject({ listening: [] });
});

it('refuses to close a port on a machine without rules, unless it may stay open', async () => {
  const { firewall, networks } = await startNode(disk(), 'nft is not installed');
  await expect(networks.open(ofProcess, { http: 80 })).rejects.toMatchObject({
    code: 'node_unsuitable',
    message: expect.stringContaining('cannot close ports: nft is not installed'),
  });
  firewall.mayStayOpen = true;
  expect(await networks.open(ofProcess, { http: 80 })).toEqual({});
  expect(await networks.open(ofContainer, {})).toEqual({});
  expect(networks.variablesOf('c-1').ORDER_DB_ADDRESS).toBe(`${GATEWAY}:5001`);
});

it('restores its rules after a change, polls without a watch, and is idle without rules', async () => {
  const { clock, firewall, networks } = await startNode(disk());
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  expect(firewall.watch).toBeNull();
  await (await networks.open(ofProcess, { http: 80 })).network?.admit({ uid: 7 });
  await pass(59);
  expect(firewall).toMatchObject({ checks: 1, restored: 0 });

  firewall.isIntact = false;
  firewall.watch?.changed();
  await pass(1);
  expect(firewall).toMatchObject({ isIntact: true, restored: 1 });

  firewall.watch?.ended();
  firewall.watch = null;
  firewall.isIntact = false;
  await pass(5);
  expect(firewall).toMatchObject({ isIntact: true, restored: 2, watch: expect.any(Object) });

  await networks.remove('p-1');
  const { checks } = firewall;
  await pass(120);
  expect(firewall).toMatchObject({ checks, watch: null });
  networks.close();
  expect(clock.nextAtMs()).toBeNull();
});

const ofDatabase = assignment('d-1', {
  runtime: 'container',
  image: 'x',
  ports: [{ name: 'sql', containerPort: 5432, reach: 'services' }],
});

it('closes the address of a container that started just before a crash, until it exits', async () => {
  const machine = disk();
  const first = await startNode(machine);
  await (await first.networks.open(ofDatabase, { sql: 80 })).network?.admit({ address: null });

  const running = { address: '172.17.0.2', gateway: GATEWAY, pid: 9 };
  const { firewall, networks, rules } = await startNode(machine, null, new Set(), running);
  await vi.waitFor(() =>
    expect(rules()).toMatchObject([{ client: running, closed: [{ containerPort: 5432 }] }]),
  );
  expect(firewall.closedInside).toEqual([9]);
  networks.exited('d-1');
  await vi.waitFor(() => expect(rules()[0]?.client).toEqual({ address: '0.0.0.0' }));
});

it('lifts the rules for a start that a crash has interrupted', async () => {
  const machine = disk();
  const { network } = await (await startNode(machine)).networks.open(ofDatabase, { sql: 80 });
  await network?.admit({ address: null, startsIn: '172.17.0.0/16' });
  const { rules } = await startNode(machine);
  await vi.waitFor(() => expect(rules()[0]?.client).toEqual({ address: null }));
});

it.each([{ address: '172.17.0.2', gateway: GATEWAY }, { address: null }])(
  'leads no container to the used services after the exit of %o',
  async (client) => {
    const { networks, rules } = await startNode(disk());
    await (await networks.open(ofContainer, {})).network?.admit(client);
    networks.exited('c-1');
    const closed = { client: { address: '0.0.0.0' }, services: [expect.anything()] };
    await vi.waitFor(() => expect(rules()).toMatchObject([closed]));
  },
);

it('refuses a container whose address stays open, or reports it if it may stay open', async () => {
  const { firewall, networks } = await startNode(disk());
  const admit = async () =>
    (await networks.open(ofDatabase, { sql: 80 })).network?.admit({ address: '172.17.0.2' });
  await expect(admit()).rejects.toMatchObject({ code: 'node_unsuitable' });
  firewall.mayStayOpen = true;
  await admit();
  expect(networks.describeOpenPorts()).toBe('the node cannot close ports: no process');
  networks.exited('d-1');
  expect(networks.describeOpenPorts()).toBeUndefined();
});

it('starts a container for which nft fails only if it may stay open', async () => {
  const { firewall, networks } = await startNode(disk());
  const client = { address: '172.17.0.2', pid: DENIED_PID };
  const admit = async () => (await networks.open(ofDatabase, { sql: 80 })).network?.admit(client);
  await expect(admit()).rejects.toThrow('permission denied');
  firewall.mayStayOpen = true;
  await admit();
  expect(networks.describeOpenPorts()).toContain('cannot close ports: nsenter: permission denied');
});

it("reports each change of Docker's rules within a minute, also without rules of its own", async () => {
  const { clock, firewall, networks } = await startNode(disk());
  firewall.bridge = { subnet: '172.17.0.0/16', gateway: GATEWAY, hasDockerRules: true };
  await networks.open(assignment('c-2', { runtime: 'container', image: 'x' }), {});
  await new Promise(setImmediate);
  const reports = [];
  for (const state of [false, true, new Error('no response'), true, false]) {
    firewall.lacksDockerRules = state;
    clock.advance(60_000);
    await new Promise(setImmediate);
    reports.push(firewall.dockerReports.splice(0));
  }
  expect(reports).toEqual([[], [true], [], [], [false]]);
  firewall.bridge = null;
  clock.advance(60_000);
  await new Promise(setImmediate);
  expect(firewall.watch).toBeNull();
});

it('connections/routes-survive-restart, connections/withdraw-before-stop', async () => {
  const machine = disk();
  const { spec } = assignment('', { runtime: 'process', command: ['x'], ports });
  const endpoints = [{ name: 'http', address: '127.0.0.1', port: 81 }];
  const db = { assignment: { id: 'order-db-1', service: 'order-db', spec }, endpoints };
  const local = { instances: [{ ...db, isServing: true }], hasEarlierRules: true };
  const first = await startNode(machine, null, new Set(), null, local);
  await (await first.networks.open(ofProcess, { http: 80 })).network?.admit({ uid: 7 });
  expect(first.rules()[0]?.services[0]?.routes).toMatchObject([{ targets: [{ port: 81 }] }]);

  const { networks, rules } = await startNode(machine, null, new Set(), null, local);
  await new Promise(setImmediate);
  expect(rules()).toEqual([]); // nothing has been written
  networks.adopt();
  await vi.waitFor(() => expect(rules()).toEqual(first.rules()));

  local.instances = [];
  expect(networks.withdraw('unused-1')).toBeUndefined();
  await networks.withdraw('order-db-1');
  expect(rules()[0]?.services[0]?.routes).toEqual([]);
});

it("limits a namespace's share of the firewall, also after a restart", async () => {
  const many = Array.from({ length: 512 }, (_, at) => ({ name: `p${at}`, reach: 'services' }));
  const hostPorts = Object.fromEntries(many.map(({ name }, at) => [name, 2_000 + at]));
  const start = async ({ networks }: { networks: InstanceNetworks }, id: string) => {
    const spec = { runtime: 'process', command: ['x'], ports: many };
    await (await networks.open(assignment(id, spec), hostPorts)).network?.admit({ uid: 7 });
  };
  const on = disk();
  const before = await startNode(on);
  for (let at = 0; at < 8; at += 1) await start(before, `evil_a-${at}`);
  const node = await startNode(on);
  await expect(start(node, 'evil_b-1')).rejects.toMatchObject({ code: 'node_unsuitable' });
  await start(node, 'bank_a-1');
  await node.networks.remove('evil_a-0');
  await start(node, 'evil_b-1');
  expect(node.rules()).toHaveLength(9);
});
