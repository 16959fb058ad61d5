/** The fields of a spec that only containers have, and their rules (docs/how-to/containers.md). */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { forManifests } from '../compatibility.ts';
import { tmpfsOptionsSchema } from './engine-options.ts';
import { memorySchema } from './fields.ts';
import { IMAGE_NAME_HINT, isImageName } from './image-name.ts';
import {
  describePathProblem,
  findPathProblem,
  isInReservedTree,
  isReserved,
  KERNEL_FOLDERS,
  pathSchema,
  toAbsolutePath,
} from './paths.ts';

export const IMAGE_PULL_POLICIES = ['always', 'if-missing', 'never'] as const;
export type ImagePullPolicy = (typeof IMAGE_PULL_POLICIES)[number];

export const imageSchema = boundedString(512).check(
  forManifests(z.refine(isImageName, `expected ${IMAGE_NAME_HINT}`)),
);

export const imageDigestSchema = z
  .string()
  .check(z.regex(/^sha256:[0-9a-f]{64}$/, 'expected sha256: and 64 hexadecimal digits'));

const pathInContainer = pathSchema('mountPoint');
const readOnly = z._default(z.boolean(), false);

const mountSchema = z.strictObject({
  source: pathSchema('host'),
  target: pathInContainer,
  readOnly,
  /** Creates `source` as a folder on its first use on a node. */
  create: z.optional(z.boolean()),
  /** The program can do without the folder's files, as with `volumes[].cache`. */
  cache: z.optional(z.boolean()),
  /** Whether later mounts below the path are passed on, as in mount_namespaces(7). */
  propagation: z.optional(z.enum(['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'])),
});

const deviceSchema = z.strictObject({
  source: pathSchema('device'),
  /** The path inside the container. Defaults to the same path as on the node. */
  target: z.optional(pathInContainer),
  readOnly,
});

const tmpfsSchema = z.strictObject({
  path: pathInContainer,
  size: z.optional(memorySchema),
  options: tmpfsOptionsSchema,
});

const capabilityList = z._default(
  z
    .array(
      z
        .string()
        .check(z.regex(/^[A-Z_]{1,32}$/, 'expected a capability such as NET_ADMIN, or ALL')),
    )
    .check(maxItems(limits.capabilities)),
  [],
);

/** The spec fields that control a container's access to its node. */
export const hostAccessFields = {
  mounts: z._default(z.array(mountSchema).check(maxItems(limits.mounts)), []),
  devices: z.optional(z.array(deviceSchema).check(maxItems(limits.mounts))),
  /** In-memory folders, which are empty at each start. */
  tmpfs: z.optional(z.array(tmpfsSchema).check(maxItems(limits.mounts))),
  /** Changes to the default capabilities of the engine. */
  capabilities: z.optional(z.strictObject({ add: capabilityList, drop: capabilityList })),
  /** The container shares the network of its node, as a process does. */
  hostNetwork: z.optional(z.boolean()),
};

interface ContainerFields {
  readonly runtime: string;
  readonly hostNetwork?: boolean | undefined;
}

/** The images that `tendril apply` builds have names with this prefix. */
export const BUILT_IMAGE_PREFIX = 'localhost/tendril-build/';

export function isBuiltImage(image: string): boolean {
  return image.startsWith(BUILT_IMAGE_PREFIX);
}

/** Whether the spec's instances have their own addresses instead of sharing the node's network. */
export function hasOwnNetwork({ hostNetwork, runtime }: ContainerFields): boolean {
  return runtime === 'container' && !hostNetwork;
}

interface PortNumbers {
  readonly containerPort?: number | undefined;
  readonly hostPort?: number | undefined;
}

export function checkContainer(
  spec: ContainerFields & {
    readonly ports?: readonly PortNumbers[];
    readonly mounts?: readonly z.output<typeof mountSchema>[];
  },
): z.core.$ZodRawIssue[] {
  const issues: z.core.$ZodRawIssue[] = [];
  const refuse = (path: (string | number)[], message: string) =>
    issues.push({ code: 'custom', input: spec, path, message });
  for (const [at, { create, source }] of (spec.mounts ?? []).entries())
    if (create && source.includes(':'))
      refuse(['mounts', at, 'create'], 'container engines cannot create a path with ":"');
  for (const [at, { containerPort, hostPort }] of (spec.ports ?? []).entries())
    if (spec.hostNetwork && containerPort !== undefined && containerPort !== hostPort)
      refuse(
        ['ports', at, 'containerPort'],
        `with hostNetwork the program listens on the node: write hostPort: ${containerPort} instead`,
      );
  return issues;
}

type PathList = readonly { readonly path: string }[];
type FolderList = readonly { readonly folder?: string | undefined }[];

interface MountedFields {
  readonly runtime: string;
  readonly volumes: PathList;
  readonly artifacts: PathList;
  readonly files: PathList;
  readonly configs: FolderList;
  readonly secrets: FolderList;
  /** The input files of a task. Services have none. */
  readonly inputs?: PathList;
  readonly mounts?: readonly { readonly source: string; readonly target: string }[];
}

/**
 * Validates the paths of volumes, artifacts and other files as mount points
 * (paths/no-engine-syntax). Specs of other runtimes are skipped, because only containers mount
 * these paths. Only the node can tell whether another host mount may cover a kernel path.
 */
export function checkMountPoints(spec: MountedFields): z.core.$ZodRawIssue[] {
  if (spec.runtime !== 'container') return [];
  const check = (written: string | undefined, ...path: (string | number)[]) => {
    if (written === undefined || findPathProblem(written, 'file') !== null) return [];
    const target = toAbsolutePath(written);
    const message =
      describePathProblem(target, 'mountPoint') ??
      (isReserved(target)
        ? `it would replace the container's ${target}; choose another path`
        : null);
    return message === null ? [] : [{ code: 'custom' as const, input: spec, path, message }];
  };
  const coversKernel = (source: string, target: string) =>
    KERNEL_FOLDERS.includes(target) && source !== '/dev' && !isInReservedTree(source);
  return [
    ...(spec.mounts ?? []).flatMap(({ source, target }, at) =>
      coversKernel(toAbsolutePath(source), toAbsolutePath(target))
        ? check(target, 'mounts', at, 'target')
        : [],
    ),
    ...(['volumes', 'artifacts', 'files', 'inputs'] as const).flatMap((field) =>
      (spec[field] ?? []).flatMap(({ path }, at) => check(path, field, at, 'path')),
    ),
    ...(['configs', 'secrets'] as const).flatMap((field) =>
      spec[field].flatMap(({ folder }, at) => check(folder && `${folder}/a`, field, at, 'folder')),
    ),
  ];
}
