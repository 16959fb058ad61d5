/**
 * The schema of a service, for manifests, the API, the log and the messages to children. Users
 * write amounts such as `64Mi` or `10s`; the parsed form has plain numbers (cores, bytes,
 * milliseconds). Parsing the parsed form again changes nothing.
 */

import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { FULL_NAME_PATTERN } from '../../base/namespaces.ts';
import { autoscaleSchema } from '../autoscale.ts';
import { forManifests } from '../compatibility.ts';
import { labelsSchema } from '../labels.ts';
import { connectionScopeSchema, TARGET_CHOICES } from '../messages/connections.ts';
import { valueNameSchema } from '../messages/node-contents.ts';
import { fullNameSchema, metadataSchema, sharedWithSchema } from '../names.ts';
import { objectUseSchema } from '../object.ts';
import { rolloutPolicySchema } from '../rollouts/policy.ts';
import type { InstanceBlob } from './artifact.ts';
import {
  checkContainer,
  hostAccessFields,
  IMAGE_PULL_POLICIES,
  imageDigestSchema,
  imageSchema,
} from './container.ts';
import { containerNetworkFields, hostNameSchema } from './container-networks.ts';
import { checkDeclaredSpec } from './declared-spec.ts';
import { deviceCountsSchema } from './devices.ts';
import {
  checkEngineOptions,
  engineOptionFields,
  ipAddressSchema,
  resourceLimitsSchema,
} from './engine-options.ts';
import {
  cpuSchema,
  durationSchema,
  fileAccessFields,
  filePathSchema,
  memorySchema,
  words,
} from './fields.ts';
import { checkHealthPorts, healthSchema } from './health.ts';
import { checkLifecycle, lifecycleFields } from './lifecycle.ts';
import type { ApplicationMembership } from './membership.ts';
import { nearnessSchema } from './nearness.ts';
import { pathSchema } from './paths.ts';
import { publishSchema } from './publish.ts';
import { DEFAULT_STOP_GRACE_MS } from './runtime-abilities.ts';
import { keysInTemplates, type UsedSecrets } from './secrets.ts';
import { checkUserPorts, selfOrganisingSchema } from './self-organising.ts';
import type { SitePatches, SiteTable } from './site-table-schema.ts';
import { checkHasVariants, checkVariants, variantsSchema } from './variant-schema.ts';
import { checkVm } from './vm.ts';
import { backupSchema, checkVolumes, volumesSchema } from './volume.ts';

export const API_VERSION = 'tendril/v1';

export const nameSchema = z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`));
z.globalRegistry.add(nameSchema, { description: NAME_HINT });

const latitude = z.number().check(z.minimum(-90), z.maximum(90));
const longitude = z.number().check(z.minimum(-180), z.maximum(180));
export const positionSchema = z.strictObject({ latitude, longitude });

const portSchema = z.strictObject({
  name: z._default(nameSchema, 'http'),
  /**
   * The port inside a container. A process finds its port in the environment variables `PORT` and
   * `PORT_<NAME>`.
   */
  containerPort: z.optional(z.int().check(z.minimum(1), z.maximum(65535))),
  /** A fixed port on the node. Without it, the node chooses a free port. */
  hostPort: z.optional(z.int().check(z.minimum(1), z.maximum(65535))),
  /** The address of the node on which a container's port is opened, or else all of them. */
  hostAddress: z.optional(ipAddressSchema),
  protocol: z._default(z.enum(['tcp', 'udp']), 'tcp'),
  /**
   * Who may connect: any host on the network, only this machine, or only services that declare that
   * they use this service. Without it, a container's port may be closed when it is applied.
   */
  reach: z.optional(z.enum(['network', 'node', 'services'])),
});

const areDistinct = (keys: readonly string[]) => new Set(keys).size === keys.length;
const portsSchema = z
  .array(portSchema)
  .check(
    maxItems(limits.ports),
    forManifests(
      z.refine(
        (ports) => areDistinct(ports.map(({ name }) => name)),
        'two ports have the same name; give each a unique name (the default is http)',
      ),
    ),
    forManifests(
      z.refine(
        (ports) =>
          areDistinct(
            ports.flatMap(({ hostPort, protocol }) =>
              hostPort === undefined ? [] : [`${hostPort}/${protocol}`],
            ),
          ),
        'two ports have the same hostPort and protocol; only one can listen there',
      ),
    ),
  );

const portNameSchema = z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`));
const useSchema = z.strictObject({
  service: fullNameSchema,
  /** Additional host names under which the program can reach the used service. */
  names: z._default(z.array(hostNameSchema).check(maxItems(limits.usedServiceNames)), []),
  /** How an instance of the used service is chosen for each connection. */
  choose: z._default(z.enum(TARGET_CHOICES), 'any'),
  near: z.optional(nearnessSchema),
  scope: connectionScopeSchema,
  /** The name of a port of the used service. Defaults to its first port. */
  port: z.optional(portNameSchema),
  /** A connection goes to the declared port with the number that the program has dialled. */
  allPorts: z.optional(z.boolean()),
});
const usesSchema = z.array(useSchema).check(
  maxItems(limits.usedServices),
  z.refine((uses) => {
    const all = uses.flatMap(({ names, service }) => [service, ...names]);
    return new Set(all).size === all.length;
  }, 'contains a duplicate name'),
);

export const PLACEMENT_POLICIES = [
  'first-fit',
  'least-loaded',
  'best-fit',
  'spread',
  'nearest',
] as const;
export type PlacementPolicyName = (typeof PLACEMENT_POLICIES)[number];

const placementFields = z.strictObject({
  /** How candidates are ranked. Without it, the default policy of the orchestrator applies. */
  policy: z.optional(z.enum(PLACEMENT_POLICIES)),
  /** The accepted CPU architectures, as `uname` or Docker name them. An empty list accepts all. */
  architecture: z._default(z.array(boundedString(32)).check(maxItems(16)), []),
  /** Labels that the node must have. */
  labels: z._default(labelsSchema, {}),
  /** A circle that must contain the node. */
  area: z.optional(
    z.strictObject({ latitude, longitude, radiusKm: z.number().check(z.gt(0), z.maximum(20_040)) }),
  ),
  /** The position from which the `nearest` policy measures distances. */
  near: z.optional(positionSchema),
  /** The name of a cluster, or the value of the nodes' label `location`. Ignores case. */
  location: z.optional(boundedString(128).check(z.minLength(1))),
  /** Restricts placement to the site or region with this name. Parsing moves it to `cluster`. */
  site: z.optional(nameSchema),
  cluster: z.optional(nameSchema),
  /** Restricts placement to the node with this name. */
  node: z.optional(nameSchema),
});

const placementSchema = placementFields.check(
  z.refine(
    ({ cluster, site }) => site === undefined || cluster === undefined,
    'site and cluster mean the same; use only site',
  ),
  z.overwrite<z.output<typeof placementFields>>(({ site, ...rest }) =>
    site === undefined ? rest : { ...rest, cluster: site },
  ),
);

/** What happens to instances of a disconnected child, as in the `disconnect` block of Nomad. */
const disconnectSchema = z.strictObject({
  /** The time after which the instances of a disconnected child count as lost. */
  lostAfter: z.optional(durationSchema),
  /** Whether a lost instance is replaced on another child. */
  replace: z._default(z.boolean(), true),
  /**
   * A node stops the instance after this long without contact with its parent. If omitted, it never
   * does.
   */
  stopOnNodeAfter: z.optional(durationSchema),
});

const UPDATE_STRATEGIES = ['rolling', 'recreate', 'canary'] as const;

const updateSchema = z.strictObject({
  /**
   * `rolling` replaces one instance after the other. `recreate` stops all old instances first.
   * `canary` starts one new instance and then waits for `tendril rollout promote`.
   */
  strategy: z._default(z.enum(UPDATE_STRATEGIES), 'rolling'),
  /**
   * Whether the new instance starts before or after the old one stops. Defaults to start-first if
   * there is capacity for both, and to stop-first otherwise. A fixed host port on a single node
   * needs stop-first.
   */
  order: z.optional(z.enum(['start-first', 'stop-first'])),
  /** The number of instances that are replaced at the same time. */
  maxParallel: z._default(z.int().check(z.minimum(1), z.maximum(limits.replicas)), 1),
  /**
   * How long the first new instance of an update must be ready before it replaces an old one
   * (Nomad's `min_healthy_time`), so that a program that crashes soon after its start replaces
   * nothing. Later instances only have to become ready.
   */
  provenAfter: z._default(durationSchema, 10_000),
  /**
   * If a new instance is not ready within this time, the update fails, and the service rolls back
   * to the last version that worked (Nomad's `healthy_deadline` and `auto_revert`).
   */
  deadline: z._default(durationSchema, 300_000),
  /**
   * The update also fails once a new instance has failed this many times in a row. With the default
   * back-off, five failures take 7 s. Raise it if the program exits until its database is up.
   */
  maxFailures: z._default(z.int().check(z.minimum(1), z.maximum(100)), 5),
  /**
   * With `manual`, a failed update halts and waits for `tendril rollback`. Use it for programs that
   * migrate their data, because a rollback never changes data.
   */
  rollback: z._default(z.enum(['automatic', 'manual']), 'automatic'),
  /** Gives the program an update lock, which can delay an update by this long (ADR 0026). */
  maxLock: z.optional(
    durationSchema.check(
      z.refine((ms) => ms >= 1_000 && ms <= limits.maxLockMs, 'expected a duration from 1s to 24h'),
    ),
  ),
});

/** The memory that an instance reserves by default. */
export const DEFAULT_MEMORY_BYTES = 64 * 2 ** 20;

const resourcesSchema = z.strictObject({
  cpu: z._default(cpuSchema, 0.1),
  /**
   * The memory reserved for each instance, which is also its limit. If omitted,
   * `DEFAULT_MEMORY_BYTES` is reserved, and the instance may use more.
   */
  memory: z.optional(memorySchema),
  disk: z._default(memorySchema, 0),
  /** How many devices of each kind an instance gets for its exclusive use. */
  devices: z.optional(deviceCountsSchema(limits.nodeDevices)),
  limits: z.optional(resourceLimitsSchema),
});

const env = z
  .record(
    z
      .string()
      .check(
        z.regex(
          /^[!-<>-~\u00a1-\uffff]{1,255}$/,
          'an environment variable name has 1 to 255 characters, without "=", spaces or control characters',
        ),
      ),
    boundedString(limits.envValueBytes),
  )
  .check(
    z.refine(
      (entries) => Object.keys(entries).length <= limits.envEntries,
      `expected at most ${limits.envEntries} entries`,
    ),
  );

/**
 * The effect of a changed config or secret on running instances: replace them, send SIGHUP after
 * the new files are written, or only write the files.
 */
const onChange = z._default(z.enum(['restart', 'signal', 'none']), 'restart');

const contentsUseFields = {
  name: fullNameSchema,
  /** Each value becomes a file in this folder or, without a folder, an environment variable. */
  folder: z.optional(filePathSchema),
  onChange,
  ...fileAccessFields,
};
const checkOnChange = z.refine<{ folder?: string | undefined; onChange: string }>(
  (use) => use.folder !== undefined || use.onChange === 'restart',
  {
    path: ['onChange'],
    error: 'environment variables only change on restart: set a folder, or remove onChange',
  },
);
const configUseSchema = z.strictObject(contentsUseFields).check(checkOnChange);

const declaredSecretUseSchema = z
  .strictObject({
    ...contentsUseFields,
    /**
     * The variables or files that the instance gets instead of the secret's own values. The node
     * replaces `${KEY}` with a value of the secret, and `$$` with a dollar sign.
     */
    templates: z.optional(
      z
        .record(valueNameSchema, boundedString(limits.envValueBytes))
        .check(
          z.refine(
            (all) =>
              Math.max(Object.keys(all).length, keysInTemplates(all).length) <= limits.secretValues,
            `expected at most ${limits.secretValues} templates, and as many references to values`,
          ),
        ),
    ),
  })
  .check(checkOnChange);

export const fileSchema = z.strictObject({
  /** Relative to the working folder of a process; absolute in a container. */
  path: pathSchema('file', 1280),
  text: boundedString(limits.configBytes),
  onChange,
  ...fileAccessFields,
  /** Whether a container's mount of the file is read-only, even for root. */
  readOnly: z.optional(z.boolean()),
});
export type InstanceFile = z.output<typeof fileSchema>;

const artifactUseSchema = z.strictObject({
  name: fullNameSchema,
  /** Relative to the working folder of a process; absolute in a container. */
  path: filePathSchema,
  ...fileAccessFields,
});

/** `per-node`: one instance on each suitable node. `per-site`: one at each suitable site. */
const COVERAGES = ['per-node', 'per-site'] as const;
/** Also accepts `per-cluster`, and converts it to `per-site`. */
export const coverageSchema = z.union([
  z.enum(COVERAGES),
  z.pipe(
    z.literal('per-cluster'),
    z.transform(() => 'per-site' as const),
  ),
]);
const REPLICAS_HINT = `expected a whole number up to ${limits.replicas}, per-node or per-site`;
const replicas = z.union(
  [z.int().check(z.minimum(0), z.maximum(limits.replicas)), coverageSchema],
  REPLICAS_HINT,
);

export const prioritySchema = z.int().check(z.minimum(0), z.maximum(limits.priority));

const common = {
  replicas: z._default(replicas, 1),
  /** Each site that runs the service adds and removes instances as their load changes. */
  autoscale: z.optional(autoscaleSchema),
  env: z._default(env, {}),
  configs: z._default(z.array(configUseSchema).check(maxItems(limits.instanceFiles)), []),
  secrets: z._default(z.array(declaredSecretUseSchema).check(maxItems(limits.serviceSecrets)), []),
  files: z._default(z.array(fileSchema).check(maxItems(limits.instanceFiles)), []),
  artifacts: z._default(z.array(artifactUseSchema).check(maxItems(limits.serviceArtifacts)), []),
  /** Objects that the program reads and writes while it runs. */
  objects: z._default(z.array(objectUseSchema).check(maxItems(limits.objectUses)), []),
  volumes: z._default(volumesSchema, []),
  /** Snapshots of the volumes (ADR 0031). */
  backup: z.optional(backupSchema),
  /** Services that the program connects to (ADR 0040). */
  uses: z._default(usesSchema, []),
  /** Other namespaces whose services may use this one. */
  sharedWith: z.optional(sharedWithSchema),
  ports: z._default(portsSchema, []),
  /** Ports that orchestrators open for the service's users (ADR 0040). */
  publish: z._default(publishSchema, []),
  resources: z.prefault(resourcesSchema, {}),
  placement: z.prefault(placementSchema, {}),
  /**
   * If an instance fits nowhere, it preempts instances with a lower priority (ADR 0035). The
   * default is 0, and the namespace's `maxPriority` is the maximum.
   */
  priority: z.optional(prioritySchema),
  disconnect: z.prefault(disconnectSchema, {}),
  update: z.prefault(updateSchema, {}),
  /** The waves of sites through which a new version passes (ADR 0026). */
  rollout: z.optional(rolloutPolicySchema),
  ...lifecycleFields,
  health: z.prefault(healthSchema, {}),
  /**
   * The service runs near its users, and stops when it has none. `replicas` is the initial number
   * of instances.
   */
  selfOrganising: z.optional(selfOrganisingSchema),
  /**
   * Set if a developer has applied the containers of this spec, which then need a node that can
   * confine them. The orchestrator replaces any value in a manifest.
   */
  confined: z.optional(z.literal(true)),
  /** The time between SIGTERM and SIGKILL when an instance is stopped. */
  stopGrace: z._default(durationSchema, DEFAULT_STOP_GRACE_MS),
};

/** The spec fields of the runtimes that run directly on the node, without a container. */
const native = {
  /**
   * A user account on the node, other than root. If omitted, each instance gets its own user id.
   */
  user: z.optional(
    z.string().check(
      z.regex(
        /^[A-Za-z_][A-Za-z0-9_.-]{0,31}$/,
        'expected the name of a Linux user, such as www-data',
      ),
      z.refine((name) => name !== 'root', 'must not be root; choose another user'),
    ),
  ),
  /**
   * With `none`, the program runs as the same user as tendril, often root. Only some nodes allow
   * this.
   */
  isolation: z.optional(z.literal('none', 'expected "none", or omit the field')),
};

const processSpec = z.strictObject({
  runtime: z.literal('process'),
  /** The program and its arguments. No shell interprets them. */
  command: words.check(z.minLength(1, 'specify the program to run')),
  workingDir: z.optional(pathSchema('file')),
  ...native,
  ...common,
});

const scriptSpec = z.strictObject({
  runtime: z.literal(['python', 'javascript']),
  /** The text of the script. In a manifest, `scriptFile` can name a file, which the CLI reads. */
  script: boundedString(limits.scriptBytes).check(z.minLength(1)),
  args: z._default(words, []),
  ...native,
  ...common,
});

const wasmSpec = z.strictObject({
  runtime: z.literal('wasm'),
  /** The path of a module in `artifacts`. In a manifest, `moduleFile` can name a local file. */
  module: filePathSchema,
  args: scriptSpec.shape.args,
  ...native,
  ...common,
});

const containerSpec = z.strictObject({
  runtime: z.literal('container'),
  /** The image reference, such as `busybox`, `busybox:1.36` or `busybox@sha256:...`. */
  image: imageSchema,
  /** A secret with `username` and `password` for the registry of the image. */
  imageLogin: z.optional(fullNameSchema),
  /**
   * When the image is pulled. Defaults to `always` for the tag `latest`, and to `if-missing`
   * otherwise.
   */
  imagePullPolicy: z.optional(z.enum(IMAGE_PULL_POLICIES)),
  /** The node's engine pulls the image from the registry, instead of getting it from the tree. */
  directPull: z.optional(z.boolean()),
  /** What `image` was resolved to. The orchestrator replaces any value in a manifest. */
  imageDigest: z.optional(imageDigestSchema),
  /** Replaces the `ENTRYPOINT` of the image, and clears its `CMD`. */
  entrypoint: z.optional(words),
  command: z.optional(words),
  /** A user in the image, by name or number, with an optional group: `1000:1000`. */
  user: z.optional(
    z
      .string()
      .check(
        z.regex(/^[\w.-]{1,64}(:[\w.-]{1,64})?$/, 'expected a user such as 1000 or node:node'),
      ),
  ),
  workingDir: z.optional(pathSchema('file')),
  ...hostAccessFields,
  ...containerNetworkFields,
  ...engineOptionFields,
  ...common,
});

const BOOT_FILE_HINT =
  'expected the name of an artifact; upload a file with tendril artifact put NAME PATH';
const bootFile = z.optional(z.string().check(z.regex(FULL_NAME_PATTERN, BOOT_FILE_HINT)));
const vmSpec = z.strictObject({
  runtime: z.literal('vm'),
  /**
   * The names of the artifacts to boot from. The guest boots from the kernel if there is one, and
   * from the disk otherwise.
   */
  kernel: bootFile,
  initrd: bootFile,
  disk: bootFile,
  commandLine: z.optional(boundedString(limits.vmCommandLineLength)),
  /** The guest has no network card. */
  noNetwork: containerNetworkFields.noNetwork,
  ...native,
  ...common,
});

const specs = [processSpec, scriptSpec, containerSpec, vmSpec, wasmSpec] as const;
const runtimes = specs.flatMap(({ shape }) => shape.runtime.def.values);

const RUNTIME_HINT = `runtime must be one of ${runtimes.join(', ')}`;
export const runtimeError = {
  error: ({ code }: z.core.$ZodRawIssue) => (code === 'invalid_union' ? RUNTIME_HINT : undefined),
};

/** The spec of a service without variants. */
export const serviceSpecSchema = z.discriminatedUnion('runtime', specs, runtimeError).check(
  z.refine(
    (spec) =>
      spec.runtime === 'container' || spec.user === undefined || spec.isolation === undefined,
    {
      error: "isolation: none runs the program as tendril's user; remove either user or isolation",
      path: ['isolation'],
    },
  ),
  (context) => {
    context.issues.push(...checkHealthPorts(context.value), ...checkContainer(context.value));
  },
  (context) => {
    context.issues.push(...checkUserPorts(context.value), ...checkVolumes(context.value));
  },
  (context) => {
    context.issues.push(...checkLifecycle(context.value), ...checkEngineOptions(context.value));
  },
  // Checked only in manifests: a spec from the parent has blobs instead of boot files, and clients
  // must still be able to read it.
  forManifests(z.superRefine((spec, { issues }) => void issues.push(...checkVm(spec)))),
);

export const variantsSpecSchema = z.strictObject({
  runtime: z.optional(z.undefined()),
  variants: variantsSchema,
  ...common,
});

/** The contents that the orchestrator substitutes for the names of secrets and artifacts. */
interface SpecContents {
  /** The service's namespace. Absent for `default`. */
  readonly namespace?: string | undefined;
  readonly application?: ApplicationMembership | undefined;
  readonly sealed?: UsedSecrets | undefined;
  /** Tells a cluster that the program has a config or a private image, which it cannot see. */
  readonly isConfidential?: true | undefined;
  /** Set if the spec uses values, labels or secrets that differ by site. */
  readonly siteTable?: SiteTable | undefined;
  /** Only in the declared spec of a per-site project. It becomes a column of the table. */
  readonly sitePatches?: SitePatches | undefined;
  readonly blobs?: readonly InstanceBlob[] | undefined;
}
/** The spec that a node runs. `variant` names the variant from which it was derived. */
export type PlainSpec = z.output<typeof serviceSpecSchema> &
  SpecContents & { readonly variant?: string | undefined };
export type SpecWithVariants = z.output<typeof variantsSpecSchema> & SpecContents;
export type ServiceSpec = PlainSpec | SpecWithVariants;
export type RuntimeName = PlainSpec['runtime'];
export type Position = z.output<typeof positionSchema>;
export type PortSpec = ServiceSpec['ports'][number];
export type PortProtocol = PortSpec['protocol'];

const declaredPlainSchema = serviceSpecSchema.check(checkDeclaredSpec);
const declaredSpecSchema = z.discriminatedUnion(
  'runtime',
  [
    declaredPlainSchema,
    variantsSpecSchema.check(
      checkHasVariants(RUNTIME_HINT),
      checkVariants(declaredPlainSchema, Object.keys(common)),
    ),
  ],
  runtimeError,
);

export const serviceSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal('Service'),
  metadata: metadataSchema,
  spec: declaredSpecSchema,
});
/** The parsed form of a service. */
export type ServiceResource = z.output<typeof serviceSchema>;
/** A service as a user may write it. */
export type ServiceManifest = z.input<typeof serviceSchema>;
