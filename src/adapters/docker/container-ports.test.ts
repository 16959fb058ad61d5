import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { closedPortsOf } from '../shared/containers/listening-ports.ts';

const PORTS = [{ name: 'sql', containerPort: 5432, protocol: 'tcp', reach: 'network' }] as const;

function closedPorts(pid: number, isEngineLocal: boolean) {
  const main = { containerId: 'c0ffee'.repeat(10), pid, gateway: '', endpoints: [] };
  return closedPortsOf(main, PORTS, async () => null, isEngineLocal);
}

test('the ports of a process that has exited are closed before the engine reports it', async () => {
  expect(await closedPorts(spawnSync('true').pid, true)).toEqual([
    'sql (tcp/5432 in the container)',
  ]);
});

test('ports that cannot be seen do not count as closed', async () => {
  expect(await closedPorts(spawnSync('true').pid, false)).toEqual([]);
  expect(await closedPorts(process.pid, true)).toEqual([]);
});
