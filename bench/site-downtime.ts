/**
 * The downtime of a stateful service at a one-box site that loses its uplink during an update
 * (ADR 0025). The root and the site are real processes, and a client probes the service's port.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import type { Deployment } from '../test/rig/deployment.ts';
import { freePort } from '../test/rig/free-port.ts';
import { until } from '../test/rig/until.ts';
import { type BenchContext, type Figure, figure, median } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const SITE = 'ulm';
/**
 * When the uplink is cut: this many milliseconds after the apply, or when the service goes down.
 */
const MOMENTS = [0, 25, 50, 100, 200, 400, 'down', 'down'] as const;
/** If an update needed the uplink, its downtime would be at least this long. */
const CUT_MS = 4_000;
const RUNS = 5;
const PROBE_EVERY_MS = 10;
const LIMIT_MS = 120_000;

const PYTHON = '/usr/bin/python3';
/** Sends its version to each client. The version `bad` exits at once. */
const SERVER = `import os, socket
version = os.environ['VERSION']
if version == 'bad': raise SystemExit(1)
server = socket.create_server(('', int(os.environ['PORT'])))
while True:
    with server.accept()[0] as client: client.sendall(version.encode())`;

export async function measureSiteDowntime({ logProgress }: BenchContext): Promise<Figure[]> {
  const ownMs = median(await timeOwnRestarts());
  const updateMs: number[] = [];
  const rollbackMs: number[] = [];
  for (const replicas of [1, 'per-site'] as const)
    await withDeployment({ wires: true }, async (deployment) => {
      await deployment.addOrchestrator(SITE, 'root', true);
      const service = new ProbedService(deployment, replicas, await freePort());
      await service.deploy();
      for (const moment of MOMENTS) {
        updateMs.push(await service.timeUpdate(moment));
        logProgress(`replicas: ${replicas}, cut at ${moment}: ${updateMs.at(-1)?.toFixed()} ms`);
      }
      for (let run = 0; run < RUNS; run += 1) {
        rollbackMs.push(await service.timeRollback());
        logProgress(`replicas: ${replicas}, rollback: ${rollbackMs.at(-1)?.toFixed()} ms`);
      }
    });
  return [
    figure(
      {
        name: 'longest downtime of a stateful service whose uplink is cut during its update',
        unit: 'ms',
        goal: { atMost: Math.round(ownMs) + 1_000 },
        comparison: `${Math.round(ownMs)} ms for its own stop and start`,
      },
      updateMs,
      (samples) => Math.max(...samples),
    ),
    figure(
      {
        name: 'a version that crashes at once at an offline one-box site, until the old one serves',
        unit: 's',
        goal: { atMost: 10 },
      },
      rollbackMs.map((ms) => ms / 1_000),
    ),
  ];
}

class ProbedService {
  readonly #deployment: Deployment;
  readonly #replicas: 1 | 'per-site';
  readonly #port: number;
  #version = 1;

  constructor(deployment: Deployment, replicas: 1 | 'per-site', port: number) {
    this.#deployment = deployment;
    this.#replicas = replicas;
    this.#port = port;
  }

  async deploy(): Promise<void> {
    await this.#apply(String(this.#version));
    await this.#untilSettled();
  }

  /** Resolves with the downtime. If the cut comes too early, the update follows after the cut. */
  async timeUpdate(moment: (typeof MOMENTS)[number]): Promise<number> {
    const version = String(++this.#version);
    const wire = this.#deployment.wire(SITE);
    const cut = async () => {
      await this.#apply(version);
      await (moment === 'down' ? untilDown(this.#port, version) : delay(moment));
      wire.refuse();
      await delay(CUT_MS);
      wire.heal();
    };
    const [downMs] = await Promise.all([timeDowntime(this.#port, version), cut()]);
    await this.#untilSettled();
    return downMs;
  }

  /** The uplink stays cut from the stop of the old version until that version serves again. */
  async timeRollback(): Promise<number> {
    const wire = this.#deployment.wire(SITE);
    await this.#apply('bad');
    await untilDown(this.#port, 'bad');
    wire.refuse();
    const downMs = await timeDowntime(this.#port, String(this.#version));
    wire.heal();
    await this.#untilSettled();
    return downMs;
  }

  #apply(VERSION: string): Promise<void> {
    return this.#deployment.apply('root', 'db', {
      command: [PYTHON, '-c', SERVER],
      env: { VERSION },
      replicas: this.#replicas,
      ports: [{ name: 'sql', hostPort: this.#port }],
      volumes: [{ name: 'data', path: 'data' }],
    });
  }

  async #untilSettled(): Promise<void> {
    const api = this.#deployment.api('root');
    const isSettled = async () => {
      const { phase, spec } = await api.service('db');
      if (phase !== 'RUNNING' || spec.env.VERSION !== String(this.#version)) return false;
      const versions = await api.versions('db');
      return versions.some(({ isPresent, outcome }) => isPresent && outcome === 'worked');
    };
    await this.#deployment.until('the version works', isSettled, LIMIT_MS);
  }
}

/** Stops and starts the same program without Tendril. */
async function timeOwnRestarts(): Promise<number[]> {
  const port = await freePort();
  const start = (VERSION: string) =>
    spawn(PYTHON, ['-c', SERVER], { env: { VERSION, PORT: String(port) }, stdio: 'ignore' });
  let server = start('0');
  const samples: number[] = [];
  try {
    await until('the program serves', () => probe(port), LIMIT_MS);
    for (let run = 1; run <= RUNS; run += 1) {
      const downMs = timeDowntime(port, String(run));
      server.kill();
      await once(server, 'exit');
      server = start(String(run));
      samples.push(await downMs);
    }
    return samples;
  } finally {
    server.kill();
  }
}

/** Probes until `version` serves, and adds up the time between probes that did not both succeed. */
async function timeDowntime(port: number, version: string): Promise<number> {
  const startMs = performance.now();
  let [downMs, lastMs, wasUp] = [0, startMs, true];
  while (lastMs - startMs < LIMIT_MS) {
    const served = await probe(port);
    const nowMs = performance.now();
    // A whole restart can fall between two probes.
    if (!wasUp || !served || served === version) downMs += nowMs - lastMs;
    if (served === version) return downMs;
    [lastMs, wasUp] = [nowMs, served !== ''];
    await delay(PROBE_EVERY_MS);
  }
  throw new Error(`version ${version} does not serve after ${LIMIT_MS / 1_000} s`);
}

/** Resolves when the old version no longer serves. */
async function untilDown(port: number, newVersion: string): Promise<void> {
  const isDown = async () => ['', newVersion].includes(await probe(port));
  while (!(await isDown())) await delay(PROBE_EVERY_MS);
}

/** Resolves with the version that serves, or an empty string. */
function probe(port: number): Promise<string> {
  return text(connect(port, '127.0.0.1')).catch(() => '');
}
