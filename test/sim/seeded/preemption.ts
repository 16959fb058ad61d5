/** A tree that checks the invariants of preemption, and random services in it (ADR 0035). */
import { expect } from 'vitest';
import { must } from '../../../src/core/base/assert.ts';
import { chance, integerBetween, Prng, pick } from '../../../src/core/base/prng.ts';
import { CodedError } from '../../../src/core/model/errors.ts';
import type { ClientRequest } from '../../../src/core/model/requests.ts';
import type { Print } from '../../../src/core/raft/testing/digest.ts';
import { PreemptionMonitor } from '../preemption-monitor.ts';
import { Scenario, specOf } from '../scenario.ts';

const SECOND = 1_000;
export const VOLUME = { volumes: [{ name: 'data', path: 'data' }] };
export const cpu = (cores: number, more: object = {}) => ({ resources: { cpu: cores }, ...more });

/** Nodes of two cores. The namespaces `default` and `city` allow priorities up to 100. */
export class Tree extends Scenario {
  readonly #monitor = new PreemptionMonitor(this.world);

  static async start(
    clusters: number,
    nodes: number,
    seed = 7,
    print: Print = null,
  ): Promise<Tree> {
    const tree = new Tree((await Scenario.boot({ clusters, seed, print }, nodes)).world);
    for (const name of ['default', 'city']) await tree.allow(name, 100);
    return tree;
  }

  async allow(name: string, maxPriority: number): Promise<void> {
    const spec = { maxPriority };
    await this.submit({ type: 'applyResource', kind: 'Namespace', name, labels: {}, spec });
  }

  async submit(request: ClientRequest, at = this.root): Promise<void> {
    const answer = await this.world.submit(at, request);
    expect(answer.ok || answer.error).toBe(true);
  }

  async deploy(name: string, spec: object, seconds = 5): Promise<void> {
    await this.submit({ type: 'applyService', name, labels: {}, spec: specOf(spec) });
    await this.run(seconds);
  }

  async delete(name: string): Promise<void> {
    await this.submit({ type: 'deleteService', name });
    await this.run(15);
  }

  /** Delays the service's downloads on the first node until the result is called. */
  delayDownloadsOf(service: string): () => void {
    const { host } = must(this.world.nodes[0], 'a node');
    const { download } = host;
    let finish: () => void = () => undefined;
    const finished = new Promise<void>((resolve) => {
      finish = resolve;
    });
    host.download = (one) => (one.service === service ? finished : download(one));
    return finish;
  }

  /** Fails the downloads of this `VERSION` on one node until the result is called. */
  breakVersion(
    version: string,
    code: CodedError['code'] = 'image_not_found',
    node = 0,
  ): () => void {
    const { host } = must(this.world.nodes[node], 'a node');
    const [download, start] = [host.download, host.start.bind(host)];
    const fail = () => Promise.reject(new CodedError(code, version));
    host.download = (one) => (one.spec.env.VERSION === version ? fail() : download(one));
    host.start = (runtime, request) =>
      request.assignment.spec.env.VERSION === version ? fail() : start(runtime, request);
    return () => Object.assign(host, { download, start });
  }

  /** Makes each instance of the service use a whole core on the first node. */
  overload(service: string): void {
    const { host } = must(this.world.nodes[0], 'a node');
    host.cpuMsOf = (id) => (id.startsWith(service) ? this.world.clock.nowMs() : 0);
  }

  /** The running programs as `SERVICE@VERSION`, sorted. */
  versions(): string[] {
    return this.#monitor
      .programs()
      .map(({ service, spec }) => `${service}@${spec.env.VERSION}`)
      .sort();
  }

  run(seconds: number): Promise<void> {
    return this.#monitor.run(seconds * SECOND);
  }

  /** The services of the running programs, sorted. */
  running(): string[] {
    return this.#monitor
      .programs()
      .map(({ service }) => service)
      .sort();
  }

  events(subject: RegExp): string[] {
    const all = must(this.root.driver, 'the root').core.eventsAfter(0);
    return all.filter((one) => subject.test(one.subject)).map(({ message }) => message);
  }

  outcomes(service: string) {
    const { versions } = this.root.driver?.core.state.services.get(service) ?? {};
    return versions?.map(({ outcome }) => outcome);
  }

  checkQuiet(): Promise<void> {
    return this.#monitor.checkQuiet();
  }
}

export async function runPreemptionSeed(seed: number, print: Print) {
  const random = new Prng(seed);
  const t = await Tree.start(
    integerBetween(random, 0, 2),
    integerBetween(random, 1, 2),
    seed,
    print,
  );
  const specs = new Map<string, object>();
  for (const { host } of t.world.nodes)
    host.download = () =>
      new Promise((resolve) => t.world.clock.startTimer(pick(random, [50, 50, 8_000]), resolve));
  for (let step = 0; step < 20; step++) {
    const name = `s${integerBetween(random, 1, 7)}`;
    const fresh = cpu(integerBetween(random, 1, 6) / 4, {
      replicas: pick(random, [1, 2, 3, 'per-site']),
      ...(chance(random, 0.15) && { replicas: 1, ...VOLUME }),
    });
    const spec = {
      ...(specs.get(name) ?? fresh),
      ...(chance(random, 0.4) && { env: { VERSION: String(step) } }),
      priority: pick(random, [0, 0, 1, 5, 10]),
    };
    if (specs.has(name) && chance(random, 0.3)) {
      specs.delete(name);
      await t.delete(name);
    } else {
      specs.set(name, spec);
      await t.deploy(name, spec, pick(random, [0, 0.02, 0.1, 3]));
    }
    if (!chance(random, 0.3)) continue;
    const machine = pick(random, t.world.machines());
    machine.cutPower();
    await t.run(pick(random, [1, 10]));
    machine.start();
    await t.run(5);
  }
  await t.run(120);
  await t.checkQuiet();

  return { digest: t.world.trace.digest() };
}
