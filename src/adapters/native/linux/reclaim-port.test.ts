/** agent/reclaim-own-ports, with real processes under generated user IDs. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../test/rig/free-port.ts';
import type { Clock } from '../../../ports/clock.ts';
import { processesOf } from '../../shared/linux/proc.ts';
import { listenToPeers } from '../../streams/listeners.ts';
import { systemClock } from '../../system-clock/clock.ts';
import { reclaimPort } from './reclaim-port.ts';
import { claimedIds, claimId, releaseId } from './service-user.ts';

/** Runs the Python code, which gets a socket `s`. The result tells whether the process is alive. */
async function startInstance(node: string, code = 'pass') {
  const owner = `${node}/python/${randomUUID()}`;
  const uid = claimId(owner, -1);
  const script = `import socket; s = socket.socket(); ${code}; input('ready')`;
  const child = spawn('/usr/bin/python3', ['-uc', script], { cwd: '/', uid });
  onTestFinished(() => {
    child.kill('SIGKILL');
    releaseId(owner, uid);
  });
  await once(child.stdout, 'data');
  return () => processesOf(new Set([uid])).length > 0;
}

/** Each retry counts as five seconds. */
function reclaim(node: string, port: number): Promise<void> {
  let elapsedMs = 0;
  const clock: Clock = { ...systemClock, elapsedMs: () => elapsedMs };
  const components = { clock, logger: { warn: () => undefined } };
  return reclaimPort(components, { nodeUids: [node], port, protocols: ['tcp'] }, async () => {
    elapsedMs += 5_000;
    (await listenToPeers({ host: '127.0.0.1', port }, async () => undefined)).close();
  });
}

test('kills only the instance that listens on the port', async () => {
  const [node, port] = [randomUUID(), await freePort()];
  const isOwnerAlive = await startInstance(node, `s.bind(('127.0.0.1', ${port})); s.listen()`);
  const isOtherAlive = await startInstance(node, `s.bind(('127.0.0.2', ${port})); s.listen()`);
  await startInstance(randomUUID(), `s.bind(('127.0.0.3', ${port})); s.listen()`);
  await reclaim(node, port);
  await expect.poll(isOwnerAlive).toBe(false);
  expect(isOtherAlive()).toBe(true);
});

test('frees a port that is only bound, and spares the instances of other nodes', async () => {
  const [node, port] = [randomUUID(), await freePort()];
  const isOwnerAlive = await startInstance(node, `s.bind(('127.0.0.1', ${port}))`);
  const isForeignAlive = await startInstance(randomUUID());
  await reclaim(node, port);
  await expect.poll(isOwnerAlive).toBe(false);
  expect(isForeignAlive()).toBe(true);
});

test('frees a socket that a removed instance has passed on', async () => {
  const [node, former, port] = [randomUUID(), randomUUID(), await freePort()];
  const path = `'\\x00${node}'`;
  const unix = 'u = socket.socket(socket.AF_UNIX)';
  const isHolderAlive = await startInstance(node, `${unix}; u.bind(${path}); u.listen()`);
  const pass = `${unix}; u.connect(${path}); socket.send_fds(u, [b'x'], [s.fileno()]); s.close()`;
  await startInstance(former, `s.bind(('127.0.0.1', ${port})); s.listen(); ${pass}; u.close()`);
  for (const [owner, uid] of claimedIds(former)) releaseId(owner, uid);
  await reclaim(node, port);
  await expect.poll(isHolderAlive).toBe(false);
});

test('kills nothing if another program has the port', async () => {
  const [node, port] = [randomUUID(), await freePort()];
  const code = `s.bind(('127.0.0.1', ${port})); s.listen()`;
  const checks = [await startInstance(randomUUID(), code), await startInstance(node)];
  await expect(reclaim(node, port)).rejects.toMatchObject({ code: 'port_in_use' });
  expect(checks.map((isAlive) => isAlive())).toEqual([true, true]);
});
