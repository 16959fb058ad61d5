/** Real `tendril up` processes with on-demand leadership, each of them a voter and a worker. */
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { assert, must } from '../../src/core/base/assert.ts';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { freePort } from '../../test/rig/free-port.ts';
import { type Group, startGroup } from '../../test/rig/group.ts';
import type { DelayedLinks } from '../links/delayed-links.ts';
import { measureCpuMs } from '../process-usage.ts';
import { CLEARED_VARIABLES } from '../with-deployment.ts';
import { computeDecisionTimes, type DecisionTimes } from './phases.ts';
import { REQUEST_PREFIX, type TraceEvent, UNSTARTED_SUFFIX } from './trace.ts';

const TIMEOUT_MS = 120_000;
const CONNECTION_STEP = 24;

export interface GatewaysInit {
  readonly nodes: number;
  /** A build with `PROBE_PATCHES`. */
  readonly program: string;
  readonly traceFolder: string;
  readonly links: DelayedLinks;
  readonly quietMs: number;
}

/** Asks the gateway with this index to deploy a new service. */
export type SendDeployment = (gateway: number) => Promise<void>;

export interface Burst {
  /** The CPU time of all replicas together. */
  readonly cpuMs: number;
  /** Omits a decision whose leader was deposed before it learned of the commit. */
  readonly decisions: readonly DecisionTimes[];
}

export class Gateways {
  readonly #group: Group;
  readonly #traceFolder: string;
  #requests = 0;

  private constructor(group: Group, traceFolder: string) {
    this.#group = group;
    this.#traceFolder = traceFolder;
  }

  static async start({
    nodes,
    program,
    traceFolder,
    links,
    quietMs,
  }: GatewaysInit): Promise<Gateways> {
    const ports = new Map<string, { readonly own: number; readonly delayed: number }>();
    for (let number = 1; number <= nodes; number += 1) {
      const own = await freePort();
      ports.set(number === 1 ? 'root' : `n${number}`, { own, delayed: await links.openLink(own) });
    }
    const portsOf = (name: string) => must(ports.get(name), `the ports of ${name}`);
    const group = await startGroup({
      voters: nodes,
      cpu: '64',
      memory: '64Gi',
      program: () => program,
      port: (name) => portsOf(name).own,
      flags: (name) => [
        `--public-url=https://127.0.0.1:${portsOf(name).delayed}`,
        ...(name === 'root' ? ['--leadership=on-demand'] : []),
      ],
      env: { ...CLEARED_VARIABLES, BENCH_TRACES: traceFolder, BENCH_QUIET_MS: String(quietMs) },
    });
    return new Gateways(group, traceFolder);
  }

  /** Runs a load on an empty, quiet group. Fails unless every requested service starts. */
  async measure(
    load: (send: SendDeployment) => Promise<unknown>,
  ): Promise<readonly DecisionTimes[]> {
    const { site } = this.#group;
    await this.#untilQuiet();
    await this.#takeTraces();
    let sent = 0;
    await load((gateway) => {
      sent += 1;
      return this.#deploy(gateway);
    });
    const countRunning = async () => {
      const instances = await site.api('root').instances();
      return instances.filter(({ state }) => state === 'RUNNING').length;
    };
    // Reads make all replicas report, so they wait until the last decision has been made.
    await this.#untilQuiet();
    await site.until('all services run', async () => (await countRunning()) === sent, TIMEOUT_MS);
    const decisions = await this.#finish();
    assert(decisions.length === sent, 'every request was traced');
    return decisions;
  }

  /**
   * Sends all requests at once, spread over the first `gateways` replicas. The clients are already
   * connected and the nodes start nothing, so the CPU time is that of the decisions.
   */
  async measureBurst(requests: number, gateways: number): Promise<Burst> {
    const { site, names } = this.#group;
    const pids = names.map((name) => site.node(name).pid);
    const targets = Array.from({ length: requests }, (_, at) => at % gateways);
    await this.#untilQuiet();
    await this.#takeTraces();
    const connect = (at: number) =>
      this.#group.replica(must(names[at], 'a name')).group(TIMEOUT_MS);
    // The connections open in steps, because a slow machine would let their handshakes time out.
    for (let open = 0; open < requests; open += CONNECTION_STEP) {
      const connectAll = () => Promise.all(targets.slice(0, open + CONNECTION_STEP).map(connect));
      await site.until('the clients are connected', connectAll, TIMEOUT_MS);
    }
    const cpuMs = await measureCpuMs(pids, () =>
      Promise.all(targets.map((gateway) => this.#deploy(gateway, UNSTARTED_SUFFIX))),
    );
    const isDecided = async () => (await site.api('root').instances()).length === requests;
    await this.#untilQuiet();
    await site.until('all services have an instance', isDecided, TIMEOUT_MS);
    return { cpuMs, decisions: await this.#finish() };
  }

  async #untilQuiet(): Promise<void> {
    const { site, names } = this.#group;
    const isQuiet = async () => {
      const views = await Promise.all(names.map((name) => this.#group.view(name)));
      return views.every(({ paused }) => paused);
    };
    await site.until('the group is quiet', isQuiet, TIMEOUT_MS);
  }

  /** Returns the times of the decisions, and deletes their services. */
  async #finish(): Promise<readonly DecisionTimes[]> {
    const { site } = this.#group;
    const decisions = computeDecisionTimes(await this.#takeTraces());
    // A slow machine cannot answer a hundred deletions within the client's timeout, so they repeat.
    const deleteRemaining = async () => {
      const remaining = await site.api('root').services();
      await Promise.all(remaining.map(({ name }) => site.api('root').deleteService(name)));
      return remaining.length === 0;
    };
    await site.until('no service is left', deleteRemaining, TIMEOUT_MS);
    return decisions;
  }

  close(): Promise<void> {
    return this.#group.close();
  }

  async #deploy(index: number, suffix = ''): Promise<void> {
    const gateway = must(this.#group.names[index], 'a gateway');
    const name = `${REQUEST_PREFIX}${++this.#requests}${suffix}`;
    const service = serviceSchema.parse({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec: {
        runtime: 'process',
        command: ['sleep', '1000000'],
        resources: { cpu: 0.1, memory: '32Mi' },
        placement: { policy: 'least-loaded' },
        // Recording that a version works is a further decision, which the paper does not have.
        update: { provenAfter: '1h' },
      },
    });
    // Competing gateways can depose each other. Like the CLI, retry with the same idempotency key.
    const apply = () => this.#group.replica(gateway).apply(service, name, TIMEOUT_MS);
    await this.#group.site.until(
      `${name} is created`,
      async () => (await apply()) === 'created',
      TIMEOUT_MS,
    );
  }

  /** Returns each replica's events since the previous call. */
  async #takeTraces(): Promise<ReadonlyMap<string, readonly TraceEvent[]>> {
    const { site, names } = this.#group;
    const traces = names.map(async (name) => {
      const { pid, uid } = site.node(name);
      const path = join(this.#traceFolder, String(pid));
      process.kill(pid, 'SIGUSR2');
      const text = await site.until(
        `the trace of ${name}`,
        () => readFile(path, 'utf8'),
        TIMEOUT_MS,
      );
      await rm(path);
      // Written by probes.ts.
      return [must(uid, 'a replica id'), JSON.parse(text) as TraceEvent[]] as const;
    });
    return new Map(await Promise.all(traces));
  }
}
