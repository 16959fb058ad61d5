/** The flags that `upgrade` and `node reboot` share, and the waves that follow from them. */
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import * as z from 'zod/mini';
import { accept } from '../../../cli/api/accept.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { joinPages, readPages } from '../../../cli/api/pages.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import {
  type RolloutPolicy,
  rolloutPolicySchema,
  type Wave,
} from '../../../core/model/rollouts/policy.ts';
import { validate } from '../../../core/model/validation.ts';
import { parseYamlDocuments } from '../../../formats/yaml-documents.ts';
import { type SiteView, siteViewSchema } from '../../sites/core/schema.ts';
import type { PlannedWave } from '../../waves/core/waves.ts';
import { divideTargets, runWaves, type WavePass, type WavesHalt } from './command-waves.ts';

export interface MaintenanceFlags {
  readonly waves?: string;
  readonly wavesOf?: string;
  readonly approve?: readonly string[];
  readonly now?: boolean;
}

const OUTAGES: readonly ErrorCode[] = ['unreachable', 'unavailable', 'not_leading', 'no_quorum'];

/** For the root and regions, or for everything if there is no policy. */
const LAST_WAVE: Wave = {
  name: 'orchestrators',
  soak: 0,
  maxFailed: 0,
  minSuccessful: 0,
  approval: 'automatic',
};

const sitePageSchema = z.object({ items: z.array(siteViewSchema), next: z.optional(z.string()) });
/** An application stores its policy in the spec of each of its services. */
const memberSchema = z.object({ spec: z.object({ rollout: z.optional(rolloutPolicySchema) }) });
const applicationSchema = z.object({ spec: z.object({ resources: z.array(memberSchema) }) });

export function addMaintenanceOptions(command: Command): Command {
  const collect = (name: string, before: readonly string[] = []) => [...before, name];
  return command
    .option('--waves <file>', 'take the sites in the waves of this rollout policy')
    .addOption(
      new Option('--waves-of <application>', "use the application's waves").conflicts('waves'),
    )
    .option('--approve <wave>', 'release a manual wave, or skip an empty one; repeatable', collect)
    .option('--now', 'do not wait for maintenance windows; audited');
}

export function isOutage(error: unknown): boolean {
  return error instanceof CodedError && OUTAGES.includes(error.code);
}

/** Sites are named by their paths from the root, whatever `--site` says. The root's is empty. */
export class FleetMaintenance {
  readonly #shell: Shell;
  readonly #client: ApiClient;
  readonly #flags: MaintenanceFlags;
  readonly #policy: RolloutPolicy | undefined;

  private constructor(
    shell: Shell,
    client: ApiClient,
    flags: MaintenanceFlags,
    policy?: RolloutPolicy,
  ) {
    this.#shell = shell;
    this.#client = client;
    this.#flags = flags;
    this.#policy = policy;
  }

  static async open(shell: Shell, client: ApiClient, flags: MaintenanceFlags) {
    const { approve = [], waves, wavesOf } = flags;
    let policy: RolloutPolicy | undefined;
    if (waves !== undefined) policy = await readPolicyFile(resolve(shell.cwd, waves));
    else if (wavesOf !== undefined) policy = await readPolicyOf(client, wavesOf);
    const unknown = approve.find((name) => !policy?.waves.some((wave) => wave.name === name));
    if (unknown !== undefined)
      throw new CodedError('invalid_request', `there is no wave ${unknown} to approve`);
    return new FleetMaintenance(shell, client, flags, policy);
  }

  get hasWaves(): boolean {
    return this.#policy !== undefined;
  }

  /** The sites that have ever connected, at or below `top`. */
  async listSites(top = this.#client.transport.cluster): Promise<SiteView[]> {
    const get = async (path: string) =>
      accept(sitePageSchema, await this.#client.transport.json('GET', path, { cluster: [] }));
    return joinPages(await readPages('/v1/sites', get)).filter(
      ({ name, state }) => state !== 'never-connected' && isWithin(name, top.join('/')),
    );
  }

  async run(sites: readonly string[], attempt: (pass: WavePass) => Promise<void>) {
    const { nowMs, stdout } = this.#shell;
    const components = {
      attempt,
      nowMs,
      findSetbacks: () => this.#findSetbacks(sites),
      say: (text: string) => {
        for (const line of text.split('\n')) stdout.write(`${printable(line)}\n`);
      },
      sleep: (ms: number) => this.sleep(ms),
    };
    return runWaves(components, await this.#divide(sites), this.#flags.approve ?? []);
  }

  async sleep(ms: number): Promise<void> {
    const { ended } = this.#client.transport;
    await delay(ms, null, { signal: ended }).catch(() => undefined);
    if (ended.aborted) throw new Exit('interrupted');
  }

  fail({ hint, reason }: WavesHalt): never {
    this.#shell.stderr.write(`error: ${printable(reason)}\n  hint: ${hint}\n`);
    throw new Exit('failed');
  }

  async #divide(targets: readonly string[]): Promise<PlannedWave[]> {
    if (!this.#policy) return [{ wave: LAST_WAVE, sites: targets }];
    const all = await this.listSites([]);
    const leaves = all.filter(({ name }) => !all.some((one) => one.name.startsWith(`${name}/`)));
    const labels = new Map(leaves.map((site) => [site.name, site.labels]));
    const waves = divideTargets(this.#policy, labels, targets);
    const others = targets.filter((site) => !labels.has(site));
    return others.length > 0 ? [...waves, { wave: LAST_WAVE, sites: others }] : waves;
  }

  async #findSetbacks(targets: readonly string[]) {
    const setbacks = new Map<string, 'failed' | 'unavailable'>();
    try {
      for (const { health, name, state } of await this.listSites())
        if (state !== 'online') setbacks.set(name, 'unavailable');
        else if (health === 'failed' || health === 'degraded') setbacks.set(name, 'failed');
    } catch (error) {
      if (!isOutage(error)) throw error;
      for (const site of targets) setbacks.set(site, 'unavailable');
    }
    return setbacks;
  }
}

/** Whether `path` is `top`, or is below it. */
export function isWithin(path: string, top: string): boolean {
  return top === '' || path === top || path.startsWith(`${top}/`);
}

async function readPolicyFile(file: string): Promise<RolloutPolicy> {
  const found = await stat(file).catch(() => null);
  if (!found?.isFile()) throw new CodedError('invalid_request', `there is no file ${file}`);
  if (found.size > limits.manifestBytes) throw new CodedError('too_large', file);
  const parsed = parseYamlDocuments(file, await readFile(file, 'utf8'));
  const policy = parsed.ok ? validate(rolloutPolicySchema, parsed.value[0]?.value) : parsed;
  if (!policy.ok) throw new CodedError('invalid_manifest', file, policy.error);
  return policy.value;
}

async function readPolicyOf(client: ApiClient, written: string): Promise<RolloutPolicy> {
  const name = fullNameIn(client, 'application', written);
  const path = `/v1/applications/${encodeURIComponent(name)}`;
  const response = await client.transport.json('GET', path, { cluster: [] });
  const { resources } = accept(applicationSchema, response).spec;
  const rollout = resources.find(({ spec }) => spec.rollout)?.spec.rollout;
  if (!rollout) throw new CodedError('invalid_request', `application ${name} has no spec.rollout`);
  return rollout;
}
