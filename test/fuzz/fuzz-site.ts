/**
 * A real root that works and a cluster with a worker, to which random manifests are applied, a
 * batch at a time. What must hold, whatever is declared:
 *
 *   every process of tendril stays up, and logs no defect;
 *   the services that were there before are untouched: the same processes, never restarted;
 *   what the schema refuses is refused with a field and a message, and all else is taken;
 *   every instance comes to rest: it runs, or `describe` says why it does not;
 *   after `delete` nothing is left: no instance, process, control group or folder.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { chmod, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { FileStore } from '../../src/adapters/file-store/store.ts';
import { NATIVE_RUNTIMES } from '../../src/adapters/native/launcher.ts';
import { Cgroups, removeCgroups } from '../../src/adapters/shared/linux/cgroup.ts';
import { findProcesses } from '../../src/adapters/shared/linux/proc.ts';
import { ACCEPT_HEADER } from '../../src/changes/core/change.ts';
import { describeService } from '../../src/cli/describe.ts';
import { painter } from '../../src/cli/output/painter.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { validate } from '../../src/core/model/validation.ts';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { readProfile } from '../../src/server/up/profile.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import type { DockerRig } from '../rig/docker.ts';
import type { TendrilProcess } from '../rig/tendril-process.ts';
import { RandomManifests } from './random-manifest.ts';

const ORCHESTRATORS = ['root', 'garching'];
const WORKERS = ['root', 'garching-1'];
/** Each worker has a service that nothing may touch. */
const isWitness = (name: string): boolean => /^(parent:)?witness-/.test(name);

const LISTEN = ['sh', '-c', 'exec busybox httpd -f -p "127.0.0.1:$PORT"'];

const REST_LIMIT_MS = 60_000;
const GONE_LIMIT_MS = 60_000;

export class FuzzSite {
  readonly manifests: RandomManifests;
  readonly #deployment: Deployment;
  readonly #engine: DockerRig | null;
  readonly #uids: ReadonlyMap<string, string>;
  readonly #pids: readonly number[];
  readonly #witnesses: string;

  /** `engine`: what runs containers, if anything. */
  static async open(engine: DockerRig | null): Promise<FuzzSite> {
    const env = { DOCKER_HOST: engine?.dockerHost ?? 'unix:///nowhere/docker.sock' };
    const deployment = await startDeployment({
      clusters: { garching: 1 },
      rootWorks: true,
      cpu: '64',
      memory: '64Gi',
      env,
    });
    try {
      for (const node of WORKERS)
        await deployment.apply('root', `witness-${node}`, {
          command: LISTEN,
          ports: [{}],
          placement: { node },
        });
      for (const node of WORKERS) await deployment.running('root', `witness-${node}`, 1);
      const endpoints = (await deployment.api('root').instances()).flatMap(
        (instance) => instance.endpoints,
      );
      const manifests = new RandomManifests({
        paths: await makeStrangeFiles(join(deployment.directory, 'strange')),
        places: [...ORCHESTRATORS, 'garching-1'],
        takenPorts: [deployment.root.port ?? 0, ...endpoints.map(({ port }) => port)],
      });
      return new FuzzSite(
        deployment,
        engine,
        manifests,
        await uidsOf(deployment),
        await witnessesOf(deployment),
      );
    } catch (error) {
      await deployment.abandon();
      throw error;
    }
  }

  private constructor(
    deployment: Deployment,
    engine: DockerRig | null,
    manifests: RandomManifests,
    uids: ReadonlyMap<string, string>,
    witnesses: string,
  ) {
    this.#deployment = deployment;
    this.#engine = engine;
    this.manifests = manifests;
    this.#uids = uids;
    this.#pids = this.#tendrils().map(({ pid }) => pid);
    this.#witnesses = witnesses;
  }

  /**
   * Throws where something does not hold; then the deployment is good for nothing but `abandon`.
   */
  async try(manifests: readonly unknown[]): Promise<void> {
    for (const manifest of manifests) await this.#apply(manifest);
    const rested = new Set<string>();
    await this.#wait('every instance has come to rest', REST_LIMIT_MS, async () => {
      const instances = await this.#deployment.api('root').instances();
      for (const instance of instances) if (isAtRest(instance)) rested.add(instance.id);
      return instances.filter(({ id }) => !rested.has(id));
    });
    await this.#checkDescriptions();
    const services = await this.#deployment.api('root').services();
    for (const { name } of services)
      if (!isWitness(name)) await this.#deployment.api('root').deleteService(name);
    await this.#wait('nothing is left', GONE_LIMIT_MS, () => this.#leftovers());
    const witnesses = await witnessesOf(this.#deployment);
    if (witnesses !== this.#witnesses)
      throw new Error(`other services were touched: ${this.#witnesses}, now ${witnesses}`);
  }

  close(): Promise<void> {
    return this.#deployment.close();
  }

  async abandon(): Promise<void> {
    await this.#deployment.abandon();
    for (const uid of this.#uids.values()) removeCgroups(controlGroups(uid, new Set()));
  }

  /** Accepts each harm, such as a start beside the volumes of an earlier case. */
  async #send(manifest: unknown): Promise<unknown> {
    const { transport } = this.#deployment.api('root');
    const body = { resources: [manifest] };
    return transport.json('POST', '/v1/apply', { body }).catch((error: unknown) => {
      if (!(error instanceof CodedError) || error.code !== 'needs_consent') throw error;
      const headers = { [ACCEPT_HEADER]: error.details.map(({ field }) => field).join() };
      return transport.json('POST', '/v1/apply', { body, headers });
    });
  }

  async #apply(manifest: unknown): Promise<void> {
    const expected = validate(serviceSchema, manifest);
    try {
      const answer = await this.#send(manifest);
      if (!expected.ok)
        throw new Error(`the API takes what the schema refuses: ${JSON.stringify(answer)}`);
    } catch (error) {
      this.#checkTendrils();
      if (!(error instanceof CodedError)) throw error;
      const { code, details } = error;
      const isExplained =
        details.length > 0 && details.every(({ field, message }) => field !== '' && message !== '');
      if (code !== 'too_large' && (expected.ok || !isExplained))
        throw new Error(`refused with ${code}: ${error.message} ${JSON.stringify(details)}`);
    }
  }

  /**
   * What `tendril describe service` prints has a reason behind each instance that does not run.
   * Between two tries there may be none.
   */
  async #checkDescriptions(): Promise<void> {
    const context = { nowMs: Date.now(), paint: painter(false), wide: false };
    const api = this.#deployment.api('root');
    const waiting = (await api.instances()).filter(({ state }) => state !== 'RUNNING');
    const unexplained = new Set(waiting.map(({ service }) => service));
    await this.#wait('describe gives every reason', REST_LIMIT_MS, async () => {
      for (const service of unexplained) {
        const text = await describeService(api, service, context);
        // The reason comes last, and `-` stands for none.
        if (!/^ +\S+ +(FAILED|REFUSED|REQUESTED|MIGRATING) .* -$/m.test(text))
          unexplained.delete(service);
      }
      return [...unexplained];
    });
  }

  async #leftovers(): Promise<readonly unknown[]> {
    const left: string[] = [];
    for (const orchestrator of ORCHESTRATORS) {
      const api = this.#deployment.api(orchestrator);
      const names = [
        ...(await api.services()).map(({ name }) => name),
        ...(await api.instances()).map(({ id }) => id),
      ];
      left.push(
        ...names.filter((name) => !isWitness(name)).map((name) => `${name} at ${orchestrator}`),
      );
    }
    if (left.length > 0) return left;
    for (const [node, uid] of this.#uids) {
      const containers = await this.#engine?.docker(
        'ps',
        '--all',
        '--quiet',
        '--filter',
        `label=tendril.node=${uid}`,
      );
      if (containers) left.push(`containers ${containers}`);
      const { directory } = this.#deployment.node(node);
      const witnesses = new Set<string>();
      for (const { pid, environment } of findProcesses({ TENDRIL_NODE: uid }, null)) {
        const instance = environment.get('TENDRIL_INSTANCE') ?? '';
        if (isWitness(instance)) witnesses.add(instance);
        else left.push(`process ${pid} of ${instance}`);
      }
      for (const runtime of NATIVE_RUNTIMES) {
        const folder = join(directory, runtime);
        if (existsSync(folder))
          left.push(
            ...readdirSync(folder)
              .filter((name) => !isWitness(name))
              .map((name) => join(folder, name)),
          );
      }
      left.push(...controlGroups(uid, witnesses));
    }
    return left;
  }

  /** Until `look` finds nothing any more. */
  async #wait(
    what: string,
    boundMs: number,
    look: () => Promise<readonly unknown[]>,
  ): Promise<void> {
    let found: readonly unknown[] = [];
    const isOver = async () => {
      if (this.#casualties() !== '') return true;
      found = await look();
      return found.length === 0;
    };
    await this.#deployment.until(what, isOver, boundMs).catch((error: Error) => {
      throw new Error(`${JSON.stringify(found.slice(0, 5))}\n${error.message}`);
    });
    this.#checkTendrils();
  }

  #checkTendrils(): void {
    const casualties = this.#casualties();
    if (casualties !== '') throw new Error(casualties);
  }

  #casualties(): string {
    const ended = this.#tendrils().filter(
      (one, index) => !one.isRunning || one.pid !== this.#pids[index],
    );
    const defects = this.#tendrils().flatMap((one) =>
      one.log.filter(({ msg, level }) => msg === 'defect' || level === 'raw'),
    );
    if (ended.length > 0)
      return ended.map((one) => `${one.name} has ended\n${one.tail()}`).join('\n');
    return defects.map((line) => JSON.stringify(line)).join('\n');
  }

  #tendrils(): readonly TendrilProcess[] {
    return [...this.#deployment.processes.values()];
  }
}

/** Those of a node's instances, but for `known`. */
function controlGroups(uid: string, known: ReadonlySet<string>): readonly string[] {
  return NATIVE_RUNTIMES.flatMap((runtime) =>
    Cgroups.detect(`tendril-${uid}-${runtime}`).leftovers(known),
  );
}

function isAtRest({ state, reason, refusals }: InstanceView): boolean {
  // A random `dependsOn` names services that do not exist, and the node waits for them.
  if (state === 'SCHEDULED_NODE') return reason.endsWith('which has no instance on this node');
  // MIGRATING: the successor may never run.
  const mayWait = ['FAILED', 'REFUSED', 'REQUESTED', 'STARTING', 'MIGRATING'].includes(state);
  return state === 'RUNNING' || (mayWait && (reason !== '' || refusals.length > 0));
}

async function witnessesOf(deployment: Deployment): Promise<string> {
  const instances = (await deployment.api('root').instances()).filter(({ service }) =>
    isWitness(service),
  );
  const processes = deployment.instanceProcesses().filter(({ instance }) => isWitness(instance));
  return JSON.stringify([
    instances.map(({ id, state, restarts }) => [id, state, restarts]),
    processes,
  ]);
}

async function uidsOf(deployment: Deployment): Promise<ReadonlyMap<string, string>> {
  const uids = new Map<string, string>();
  for (const name of WORKERS) {
    const profile = await readProfile(
      new FileStore(join(deployment.node(name).directory, 'documents')),
    );
    if (profile) uids.set(name, profile.uid);
  }
  return uids;
}

/** Paths at which a program or a folder may be looked for. */
async function makeStrangeFiles(directory: string): Promise<string[]> {
  const path = (name: string) => join(directory, name);
  await mkdir(path('closed'), { recursive: true });
  await chmod(path('closed'), 0);
  await symlink(path('loop'), path('loop'));
  await symlink(path('nowhere'), path('dangling'));
  await writeFile(path('empty'), '', { mode: 0o755 });
  await writeFile(path('unreadable'), '#!/bin/sh\nexec sleep 1000000\n', { mode: 0 });
  await writeFile(path('no-interpreter'), '#!/nowhere/interpreter\n', { mode: 0o755 });
  await writeFile(path('no-program'), '\x7fELF\0\0\0', { mode: 0o755 });
  execFileSync('mkfifo', [path('pipe')]);
  return [
    ...readdirSync(directory).map(path),
    path('loop/program'),
    path('closed/program'),
    path('empty/program'),
  ];
}
