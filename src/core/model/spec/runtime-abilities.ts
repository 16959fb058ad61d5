/**
 * What each runtime cannot do (ADR 0036). `apply` refuses a spec that asks for it, and names the
 * alternative. The conformance suite and docs/reference/runtimes.md follow the same table.
 */
import type * as z from 'zod/mini';
import { type FileAccess, hasFileAccess } from './fields.ts';
import type { CheckKind } from './health.ts';
import type { RuntimeName } from './service.ts';

/**
 * The abilities that a runtime may lack. Each description completes the sentence "runtime X cannot
 * ...".
 */
export const ABILITIES = {
  listen: 'listen on a port',
  connect: 'connect to other services',
  useObjects: 'use objects while it runs',
  lockUpdates: 'take an update lock',
  stopPolitely: 'stop gracefully',
  receiveSignals: 'receive signals',
  execute: 'run commands alongside its program',
  useVolumes: 'use volumes',
  useFiles: 'share files with its node',
  useDevices: 'use devices',
  useGpus: 'use a GPU, which a guest could only get with the whole PCI device',
  useCameras: 'use a camera, whose driver runs on the node',
} as const;
export type Ability = keyof typeof ABILITIES;

/** For each ability that a runtime lacks: what the user can do instead. */
const INABILITIES: Readonly<Record<RuntimeName, Partial<Record<Ability, string>>>> = {
  process: {},
  python: {},
  javascript: {},
  container: {},
  vm: {
    connect: 'publish the other service, and give the guest its address in env',
    useObjects: 'use a process or a container',
    lockUpdates: 'use a maintenance window',
    receiveSignals: 'use onChange: restart',
    execute: 'use a port of the guest, for a health check or for SSH',
    useVolumes: 'use a disk, which lasts as long as its instance, or a container',
    useFiles: 'use env, or put the files into the initrd or the disk',
    useGpus: 'use a process or a container',
    useCameras: 'use a process or a container',
  },
  // WASI preview 1 has neither signals nor calls that open a socket.
  wasm: {
    useDevices: 'use runtime javascript, process or container',
    listen: 'run it as a task, or serve with runtime javascript, process or container',
    connect: 'use runtime javascript, process or container',
    useObjects: 'run it as a task with inputs and outputs',
    lockUpdates: 'use a maintenance window',
    stopPolitely: 'it stops immediately, so remove stopGrace',
    receiveSignals: 'use onChange: restart, or none if the program reloads the file itself',
  },
};

export function isAble(runtime: RuntimeName, ability: Ability): boolean {
  return INABILITIES[runtime][ability] === undefined;
}

/** A human-readable refusal, or null if the runtime has the ability. */
export function explainInability(runtime: RuntimeName, ability: Ability): string | null {
  const alternative = INABILITIES[runtime][ability];
  if (alternative === undefined) return null;
  return `runtime ${runtime} cannot ${ABILITIES[ability]}; ${alternative}`;
}

export const DEFAULT_STOP_GRACE_MS = 10_000;

type Changing = readonly { readonly onChange: string; readonly folder?: string | undefined }[];

interface SpecWithNeeds {
  readonly runtime: RuntimeName;
  readonly ports: readonly unknown[];
  readonly uses: readonly unknown[];
  readonly objects: readonly unknown[];
  readonly volumes: readonly unknown[];
  readonly artifacts: readonly FileAccess[];
  readonly configs: readonly (Changing[number] & FileAccess)[];
  readonly secrets: readonly (Changing[number] & FileAccess)[];
  readonly files: readonly (Changing[number] & FileAccess & { readOnly?: boolean | undefined })[];
  readonly health: { readonly [Kind in CheckKind]?: { readonly command?: unknown } | undefined };
  readonly stopGrace: number;
  readonly update?: { readonly maxLock?: number | undefined };
  readonly resources: { readonly devices?: object | undefined };
  /** The input files of a task. Services have none. */
  readonly inputs?: readonly unknown[];
  readonly outputs?: readonly unknown[];
}

/** An ability, and the path of the field that asks for it. */
type Need = readonly [Ability, ...(string | number)[]];

function* needsOf(spec: SpecWithNeeds): Generator<Need> {
  if (spec.ports.length > 0) yield ['listen', 'ports'];
  if (spec.uses.length > 0) yield ['connect', 'uses'];
  if (spec.objects.length > 0) yield ['useObjects', 'objects'];
  if (spec.update?.maxLock) yield ['lockUpdates', 'update', 'maxLock'];
  if (spec.volumes.length > 0) yield ['useVolumes', 'volumes'];
  // Every spec has the default grace period, so only a different value requests this ability.
  if (![0, DEFAULT_STOP_GRACE_MS].includes(spec.stopGrace)) yield ['stopPolitely', 'stopGrace'];
  for (const field of ['configs', 'secrets', 'files'] as const)
    for (const [at, { folder, onChange }] of spec[field].entries()) {
      if (onChange === 'signal') yield ['receiveSignals', field, at, 'onChange'];
      if (field === 'files' || folder !== undefined) yield ['useFiles', field, at];
    }
  for (const kind of Object.keys(spec.resources.devices ?? {})) {
    const path = ['resources', 'devices', kind];
    yield ['useDevices', ...path];
    if (kind === 'gpu') yield ['useGpus', ...path];
    if (kind === 'camera') yield ['useCameras', ...path];
  }
  for (const field of ['artifacts', 'inputs', 'outputs'] as const)
    if (spec[field]?.length) yield ['useFiles', field];
  for (const kind of ['startup', 'readiness', 'liveness'] as const)
    if (spec.health[kind]?.command !== undefined) yield ['execute', 'health', kind, 'command'];
}

/** Finds the fields that ask for something that the runtime cannot do. */
export function checkAbilities(spec: SpecWithNeeds): z.core.$ZodRawIssue[] {
  const lacking = [...needsOf(spec)].flatMap(([ability, ...path]) => {
    const message = explainInability(spec.runtime, ability);
    return message === null ? [] : { path, message };
  });
  return [...lacking, ...findFileOwners(spec)].map((issue) => ({
    code: 'custom',
    input: spec,
    ...issue,
  }));
}

/** Outside a container, an instance owns its files, and all instances share one artifact file. */
function* findFileOwners(spec: SpecWithNeeds) {
  if (spec.runtime === 'container') return;
  for (const [at, { gid, readOnly, uid }] of spec.files.entries())
    if ((uid ?? gid ?? readOnly) !== undefined)
      yield { path: ['files', at], message: 'only containers can set uid, gid and readOnly' };
  for (const field of ['artifacts', 'configs', 'secrets'] as const)
    for (const [at, use] of spec[field].entries())
      if (hasFileAccess(use))
        yield { path: [field, at], message: 'only containers can set mode, uid and gid' };
}
