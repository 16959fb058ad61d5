/**
 * Unauthenticated clients and hostile members against a deployment of real processes. Whatever they
 * do, no link is lost, no instance restarts, and an administrator is answered, also during the
 * attack.
 */
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import {
  Authority,
  type AuthorityDocuments,
  makeAuthority,
} from '../../src/adapters/tls/authority.ts';
import { makeCertificateRequest, makeKey } from '../../src/adapters/tls/certificate-request.ts';
import { joinParent } from '../../src/adapters/tls/join-client.ts';
import { limits } from '../../src/core/base/limits/limits.ts';
import type { AttackInit } from '../hostile/attacker.ts';
import { buildProgram, runProgram } from '../rig/child-program.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { buildPatched } from '../rig/patched-build.ts';
import { rawRequest } from '../rig/raw-request.ts';
import { series } from '../rig/series.ts';

/** Tells a blocked orchestrator from a busy machine. */
const RESPONSE_MS = 15_000;
const WORKERS = ['root-1', 'root-2'];
const SECONDS = series(1, 20);

let site: Deployment;
let attacker: string;
let mallory: AttackInit['identity'];
let viewer: string;
let before: unknown;

beforeAll(async () => {
  site = await startDeployment({ nodes: 2 });
  // On a busy machine a restarted node must not count as lost.
  await site.apply('root', 'web', { replicas: 4, disconnect: { lostAfter: '1h' } });
  await site.running('root', 'web', 4);
  attacker = await buildProgram(join(import.meta.dirname, '../hostile/attacker.ts'));
  const keyPem = await makeKey();
  const url = `https://127.0.0.1:${site.root.port}`;
  const token = await site.token('root', 'worker');
  const joined = await joinParent({
    url,
    token,
    name: 'mallory',
    kind: 'node',
    keyPem,
    clock: systemClock,
  });
  mallory = { ...joined, keyPem };
  viewer = await site.token('root', 'viewer');
  // A cordoned node gets no instances, whatever it reports: these tests are about survival.
  await site.api('root').cordon('node', 'mallory', true);
  before = untouched();
});
afterAll(() => site?.close());

/** A certificate for root-1, signed at this time; its key is not that of the node. */
async function identityBy(authority: AuthorityDocuments, nowMs: number) {
  const keyPem = await makeKey();
  const csrPem = makeCertificateRequest(keyPem, 'root-1');
  return {
    keyPem,
    certificatePem: await new Authority(authority).signChild({
      csrPem,
      name: 'root-1',
      kind: 'node',
      nowMs,
    }),
  };
}

/**
 * The workers' connections to the root, and the processes of all instances: no attack may change
 * them.
 */
function untouched() {
  return {
    links: WORKERS.map((name) => linksOf(site.node(name).pid)),
    instances: site.instanceProcesses(),
  };
}

/**
 * TCP connections whose one end is the root's port, as the kernel lists them in this network:
 * `socket:[INODE]`.
 */
function openConnections(rootIs: 'local' | 'remote'): ReadonlySet<string> {
  const port = `:${(site.root.port ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
  const lines = readFileSync('/proc/net/tcp', 'utf8').split('\n');
  const fields = lines.map((line) => line.trim().split(/\s+/));
  const open = fields.filter(
    (field) => field[rootIs === 'local' ? 1 : 2]?.endsWith(port) && field[3] === '01',
  );
  return new Set(open.map((field) => `socket:[${field[9]}]`));
}

/** The open TCP connections of a process to the root, as names of sockets. */
function linksOf(pid: number): string[] {
  const open = openConnections('remote');
  const descriptors = readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${descriptor}`);
    } catch {
      return []; // closed since it was listed
    }
  });
  return descriptors.filter((target) => open.has(target));
}

async function restartRoot(program: string): Promise<void> {
  await site.root.stop();
  site.root.program = program;
  await site.root.start();
  const isConnected = async (name: string) =>
    (await site.api('root').child('node', name)).state === 'ready' &&
    linksOf(site.node(name).pid).length === 1;
  for (const name of WORKERS)
    await site.until(`${name} has its link again`, () => isConnected(name), RESPONSE_MS);
  before = untouched();
}

/** Sends one request over a new connection, and returns its duration. */
async function askAsAdmin(): Promise<number> {
  const { server, token, caPem } = await site.target('root');
  const startMs = performance.now();
  const { status } = await rawRequest(`${server}/v1/status`, { caPem: caPem ?? '', token });
  expect(status).toBe(200);
  return performance.now() - startMs;
}

/**
 * Attacks for some seconds, or until `meanwhile` is done, while an administrator sends requests.
 * Returns the counts of the attacker.
 */
async function attack(
  name: AttackInit['attack'],
  connections: number,
  meanwhile?: () => Promise<void>,
) {
  const init: AttackInit = {
    attack: name,
    connections,
    port: site.root.port ?? 0,
    seconds: meanwhile ? 600 : SECONDS,
    identity: mallory,
    victim: 'root-1',
    token: viewer,
  };
  const run = runProgram([process.execPath, attacker, JSON.stringify(init)]);
  let isOver = false;
  const ended = run.ended.finally(() => {
    isOver = true;
  });
  let longestMs = 0;
  const ask = async () => {
    while (!isOver) longestMs = Math.max(longestMs, await askAsAdmin());
  };
  try {
    await Promise.all([ask(), meanwhile?.().finally(() => run.process.kill())]);
  } finally {
    run.process.kill();
  }
  expect(await ended).toEqual({ exitCode: 0, stderr: '' });
  expect(Math.max(longestMs, await askAsAdmin())).toBeLessThan(RESPONSE_MS);
  expect(untouched()).toEqual(before);
  return JSON.parse(run.lines.join('')) as Readonly<Record<string, number>>;
}

describe('unauthenticated clients', () => {
  test.each([
    ['join bodies', 8],
    ['join bodies', 100],
    ['slow requests', series(200, 400)],
    ['churn', 100],
    ['pipelining', 100],
    ['mutated requests', 20],
    ['mutated handshakes', 20],
  ] as const)('%s, %i at a time', async (name, connections) => {
    const counts = await attack(name, connections);
    expect(Object.values(counts).reduce((sum, count) => sum + count, 0)).toBeGreaterThanOrEqual(
      connections,
    );
  });

  test('idle connections block neither an administrator nor a node that reconnects', async () => {
    const node = site.node('root-2');
    // With the real timeout, a busy machine loses silent connections faster than it opens them.
    // Without it, the port stays full, and only an eviction can let the node in.
    const patient = await buildPatched(join(site.directory, 'patient'), [
      {
        file: 'src/core/base/limits/limits.ts',
        find: 'handshakeTimeoutMs: 10_000',
        replace: 'handshakeTimeoutMs: 600_000',
      },
    ]);
    const { program } = site.root;
    onTestFinished(() => restartRoot(program));
    await restartRoot(patient);
    // Other test files must not be the reason for a slow response.
    setPriority(site.root.pid, constants.priority.PRIORITY_HIGH);
    await attack('idle connections', 2_400, async () => {
      await site.until(
        'the port is full',
        () => openConnections('local').size >= limits.unauthenticatedConnections,
        120_000,
      );
      await node.kill();
      await node.start();
      await site.until(
        'root-2 has its link again',
        () => linksOf(node.pid).length === 1,
        RESPONSE_MS,
      );
      before = untouched();
    });
    const isReady = async () => (await site.api('root').child('node', 'root-2')).state === 'ready';
    await site.until('root-2 is ready', isReady, RESPONSE_MS);
  }, 360_000);
});

test('certificates of non-members are refused by every route', async () => {
  const { stdout: caKeyPem } = await site.cli(
    'authority',
    'key',
    '--data-dir',
    join(site.directory, 'root'),
  );
  const own = { caPem: mallory?.caPem ?? '', caKeyPem };
  const nowMs = Date.now();
  const dayMs = 86_400_000;
  const identities = {
    'of another deployment': await identityBy(await makeAuthority(nowMs), nowMs),
    'that has expired': await identityBy(own, nowMs - 365 * dayMs),
    'from a clock that is ahead': await identityBy(own, nowMs + 10 * dayMs),
    'signed by a worker': await identityBy(
      { caPem: mallory?.certificatePem ?? '', caKeyPem: mallory?.keyPem ?? '' },
      nowMs,
    ),
    'for a known name and another key': await identityBy(own, nowMs),
    'that is missing': undefined,
  };
  const upgrade = {
    connection: 'Upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'AAAAAAAAAAAAAAAAAAAAAA==',
  };
  const routes = [
    ...[
      '/mqtt',
      '/peer',
      '/v1/streams/x1',
      '/v1/replicas/streams/root-1',
      '/v1/replicas/forwarding',
    ].map((path) => ({
      path,
      method: 'GET',
      headers: upgrade,
    })),
    ...[
      '/v1/renew',
      '/v1/replicas/renew',
      '/v1/replicas/secrets',
      '/v1/replicas/move',
      '/v1/apply',
    ].map((path) => ({
      path,
      method: 'POST',
      headers: {},
      body: '{"csrPem":"-----BEGIN "}',
    })),
    ...['/v1/status', '/v1/services', '/v1/watch', '/metrics'].map((path) => ({
      path,
      method: 'GET',
      headers: {},
    })),
  ];
  const answered: string[] = [];
  for (const [whose, identity] of Object.entries(identities))
    for (const { path, ...request } of routes) {
      const init = { ...request, caPem: own.caPem, ...(identity ? { identity } : {}) };
      const { status } = await rawRequest(`https://127.0.0.1:${site.root.port}${path}`, init);
      if (![401, 403, 404].includes(status))
        answered.push(`${path} with a certificate ${whose}: ${status}`);
    }
  expect(answered).toEqual([]);
  expect(untouched()).toEqual(before);
});

describe('a member', () => {
  test("others' topics stay closed to it", async () => {
    const counts = await attack("others' topics", 4);
    expect(counts).toMatchObject({ attempts: expect.any(Number), refused: expect.any(Number) });
    expect(counts).not.toHaveProperty('granted');
  });

  test.each([
    ['mutated packets', 8],
    ['nested messages', 2],
    ['false reports', 1],
  ] as const)('%s, %i at a time', async (name, connections) => {
    const counts = await attack(name, connections);
    expect(counts.attempts ?? counts.reports).toBeGreaterThan(0);
  });

  test('a member that holds streams open does not block those of others', async () => {
    const url = `https://127.0.0.1:${site.root.port}/v1/watch`;
    const { token, ...target } = await site.target('root');
    const caPem = target.caPem ?? '';
    await attack('held streams', 200, async () => {
      const isFull = async () => (await rawRequest(url, { caPem, token: viewer })).status === 503;
      await site.until('the viewer may open no more', isFull, 30_000);
      expect((await rawRequest(url, { caPem, token })).status).toBe(200);
    });
  });
});
