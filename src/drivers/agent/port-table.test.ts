import { describe, expect, it } from 'vitest';
import type { Assignment, InstanceReport } from '../../core/model/messages/messages.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import type { ReservedPort } from '../../ports/host-ports.ts';
import type { FoundInstance } from '../../ports/runtime.ts';
import { PortTable } from './port-table.ts';

const PROCESS = { runtime: 'process', command: ['x'] };
const CONTAINER = { runtime: 'container', image: 'x' };

/** A node whose kernel offers the ports from 40000 upwards for each instance. */
function createNode() {
  const node = {
    assignments: [] as Assignment[],
    reports: new Map<string, InstanceReport>(),
    reserved: [] as ReservedPort[],
    found: [] as FoundInstance[],
    /** The results of trial binds, such as `tcp/80 all`. */
    bound: new Set<string>(),
    /** Such as `db-1 tcp/80`. */
    closed: new Set<string>(),
    listeners: new Set<number>(),
  };
  let next = 40_000;
  const table = new PortTable(
    {
      reservedPorts: () => node.reserved,
      hostPorts: {
        pick: async (_, preferred) => preferred ?? next++,
        isBound: async (protocol, port, on) => node.bound.has(`${protocol}/${port} ${on}`),
      },
    },
    {
      core: node,
      networks: {
        hasClosed: (id, protocol, port) => node.closed.has(`${id} ${protocol}/${port}`),
        hasListenerOn: (port) => node.listeners.has(port),
      },
      runtime: () => ({ list: async () => node.found, stop: async () => node.bound.clear() }),
    },
  );
  const assign = (id: string, port: object, program: object = PROCESS) => {
    const spec = serviceSpecSchema.parse({ ...program, ports: [port] });
    const assignment = { id, service: 'web', spec };
    node.assignments = [...node.assignments.filter((one) => one.id !== id), assignment];
    return assignment;
  };
  const start = async (...instance: Parameters<typeof assign>) => {
    next = 40_000;
    const assignment = assign(...instance);
    return (await table.claim(assignment, node.reports.get(assignment.id)?.endpoints ?? [])).http;
  };
  const report = (id: string, port: number) =>
    node.reports.set(id, { endpoints: endpointsAt(port) } as InstanceReport);
  return { assign, node, report, start, table };
}

const endpointsAt = (port: number) => [{ name: 'http', address: '127.0.0.1', port }];

describe('agent/one-owner-per-port', () => {
  it('refuses the dynamic port of another instance, and names it only to its namespace', async () => {
    const { start, table } = createNode();
    const hostPort = await start('bank_db-1', {});
    await expect(start('evil_x-1', { hostPort })).rejects.toMatchObject({
      code: 'port_in_use',
      message: 'The port is in use: tcp/40000 belongs to another service; choose another hostPort',
    });
    await expect(start('bank_x-2', { hostPort })).rejects.toThrow('belongs to bank_db-1');
    expect(await start('evil_y-3', { hostPort, protocol: 'udp' })).toBe(hostPort);
    table.release('bank_db-1');
    expect(await start('evil_x-1', { hostPort })).toBe(hostPort);
  });

  it('knows the ports from before a restart of tendril', async () => {
    const { assign, node, report, start } = createNode();
    assign('bank_db-1', {});
    report('bank_db-1', 40_000);
    node.closed.add('bank_db-1 tcp/40001');
    node.listeners.add(40_002);
    for (const hostPort of [40_000, 40_001, 40_002])
      await expect(start('evil_x-1', { hostPort })).rejects.toMatchObject({ code: 'port_in_use' });
    expect(await start('bank_db-1', {})).toBe(40_000);
    expect(await start('bank_web-2', {})).toBe(40_003);
  });

  it('picks no port that is declared, reserved or has just been picked', async () => {
    const { assign, node, start, table } = createNode();
    assign('evil_x-1', { hostPort: 40_000 });
    node.reserved.push({ protocol: 'tcp', port: 40_001, purpose: 'the API' });
    expect(await start('bank_db-1', {})).toBe(40_002);
    expect(await start('bank_db-2', {})).toBe(40_003);
    assign('evil_y-2', { hostPort: 40_004, protocol: 'udp' });
    expect(await table.pickForListener()).toBe(40_005);
  });

  it("refuses Tendril's unbound ports, except on another address", async () => {
    const { node, start } = createNode();
    node.reserved.push({ protocol: 'tcp', port: 53, address: '10.0.0.1', purpose: 'DNS' });
    for (const port of [{}, { reach: 'node' }, { hostAddress: '10.0.0.1' }])
      await expect(start('a-1', { ...port, hostPort: 53 }, CONTAINER)).rejects.toThrow('for DNS');
    expect(await start('a-1', { hostPort: 53, hostAddress: '10.0.0.2' }, CONTAINER)).toBe(53);
  });

  it('keeps declared, dynamic and listener ports from being published', async () => {
    const { assign, node, start, table } = createNode();
    assign('a-1', { hostPort: 80 });
    assign('a-2', { hostPort: 81, protocol: 'udp' });
    assign('a-3', { hostPort: 82, hostAddress: '10.0.0.2' }, CONTAINER);
    node.listeners.add(83);
    await start('a-4', {});
    const needed = (address?: string) =>
      [80, 81, 82, 83, 84, 40_000].filter((port) =>
        table.isNeeded({ protocol: 'tcp', port, address, purpose: 'users' }),
      );
    expect(needed()).toEqual([80, 82, 83, 40_000]);
    expect(needed('10.0.0.1')).toEqual([80, 83, 40_000]);
  });

  it('refuses the port of another program only if Tendril would dial or close it', async () => {
    const { node, start } = createNode();
    node.bound.add('tcp/53 all').add('tcp/22 loopback');
    await expect(start('a-1', { hostPort: 22 })).rejects.toThrow('another program');
    await expect(start('a-1', { hostPort: 53, reach: 'node' })).rejects.toThrow('another program');
    expect(await start('a-1', { hostPort: 53 })).toBe(53);
  });

  it.each([true, false])('ignores its own earlier container (running: %s)', async (running) => {
    const { node, start } = createNode();
    node.bound.add('tcp/80 loopback');
    node.found.push({ id: 'a-1', running, exitCode: null, endpoints: endpointsAt(80) });
    expect(await start('a-1', { hostPort: 80 }, CONTAINER)).toBe(80);
    expect(node.bound.size).toBe(Number(running));
  });

  it('hands a fixed port over only within a namespace', async () => {
    const { start } = createNode();
    await start('shop_old-1', { hostPort: 80 });
    await expect(start('evil_x-1', { hostPort: 80 })).rejects.toThrow('another service');
    expect(await start('shop_new-2', { hostPort: 80 })).toBe(80);
  });
});
