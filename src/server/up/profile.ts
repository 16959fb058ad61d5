/** The settings of a node, stored in its data directory. */

import * as z from 'zod/mini';
import { UPGRADE_KEY_PATTERN } from '../../core/base/versions.ts';
import { extensible } from '../../core/model/compatibility.ts';
import { CodedError } from '../../core/model/errors.ts';
import { labelsSchema } from '../../core/model/labels.ts';
import { MEASURED_RESOURCES } from '../../core/model/spec/self-organising.ts';
import { nameSchema, PLACEMENT_POLICIES, positionSchema } from '../../core/model/spec/service.ts';
import { LEADERSHIP_MODES, REPLICA_ROLES } from '../../core/model/views/replicas.ts';
import type { Store } from '../../ports/store.ts';
import { dnsSettingsSchema } from '../../services/self-organising/node/dns-settings.ts';
import { readText, writeText } from '../documents.ts';
import { logSettingsSchema } from './log-settings.ts';
import { oidcSettingsSchema } from './oidc-settings.ts';

/** The values of `--isolation`. */
export const ISOLATIONS = ['required', 'optional'] as const;
export type IsolationMode = (typeof ISOLATIONS)[number];

/** The values of `--containers`. */
export const CONTAINER_BACKENDS = ['engine', 'builtin'] as const;
export type ContainerBackend = (typeof CONTAINER_BACKENDS)[number];

const profileSchema = z.object({
  /**
   * Tags this node's instances, to distinguish them from those of other nodes on the same machine.
   */
  uid: z.string().check(z.regex(/^[0-9a-f]{16}$/)),
  name: nameSchema,
  /** Whether the node is the orchestrator of a cluster or of the root. */
  orchestrates: z.boolean(),
  /** Whether the node runs workloads. */
  works: z.boolean(),
  /** The orchestrator that the node has joined, and the id of the token that it used. */
  parent: z.nullable(
    z.object({
      url: z.string(),
      name: z.string(),
      broker: z.optional(z.string()),
      joinedWith: z.optional(z.string()),
      /** Whether this node is in the orchestrator's pool of free nodes, where it gets no work. */
      isFree: z.optional(z.boolean()),
    }),
  ),
  /** The `joinedWith` of a `parent` that this replica has deleted at its demotion. */
  spentToken: z.optional(z.string()),
  /**
   * For a node in a formed cluster: the cluster's first formation number, and the name of its
   * orchestrator.
   */
  formation: z.optional(z.int()),
  orchestratorName: z.optional(nameSchema),
  /** The leadership mode. Only set for orchestrators. */
  leadership: z.optional(z.enum(LEADERSHIP_MODES)),
  /** The group that a replica has joined. Applies until its own log contains a membership. */
  group: z.optional(
    z.object({
      /** The name of the orchestrator. */
      name: z.string(),
      joinedWith: z.string(),
      replicas: z.array(
        z.object({
          id: z.string(),
          name: z.string(),
          url: z.string(),
          role: z.enum(REPLICA_ROLES),
        }),
      ),
    }),
  ),
  /**
   * The settings of an external log. Only set if the orchestrator's log is outside its data
   * directory.
   */
  log: z.optional(logSettingsSchema),
  listen: z.string(),
  advertise: z.array(z.string()),
  /** Where children and other replicas reach an orchestrator, if not at `listen`. */
  publicUrl: z.optional(z.string()),
  /** An external broker for the uplinks of an orchestrator's children. */
  broker: z.optional(z.string()),
  /** Only for an orchestrator that serves DNS queries. */
  dns: z.optional(dnsSettingsSchema),
  /** Only for an orchestrator whose users sign in with OpenID Connect. */
  oidc: z.optional(oidcSettingsSchema),
  /** The absolute path of a file with the positions of users. */
  userPositions: z.optional(z.string()),
  policy: z.enum(PLACEMENT_POLICIES),
  /** The absolute path of the operator's policy module. */
  policyModule: z.optional(z.string()),
  labels: labelsSchema,
  position: z.optional(positionSchema),
  /** A file with the position of a machine that moves. */
  positionFrom: z.optional(z.string()),
  /** A file with the machine's serial number, which replaces the firmware's. */
  serialFrom: z.optional(z.string()),
  address: z.optional(z.string()),
  /** The port for direct connections from the site's other nodes. 0 keeps it closed. */
  peerPort: z.optional(z.int()),
  isPeerPortPublic: z.optional(z.boolean()),
  /** The weights of CPU and memory in this machine's load. */
  load: z.optional(z.object({ cpu: z.number(), memory: z.number() })),
  /** A file from which the load is read, for experiments. */
  loadFrom: z.optional(z.string()),
  /** The overload thresholds that override the defaults, in percent. */
  overload: z.optional(z.partialRecord(z.enum(MEASURED_RESOURCES), z.number())),
  /** Devices that the operator has named. */
  devices: z.optional(z.array(z.object({ kind: z.string(), path: z.string() }))),
  cpu: z.optional(z.number()),
  memory: z.optional(z.number()),
  /** Whether a service may run with the rights of tendril. */
  isolation: z.optional(z.enum(ISOLATIONS)),
  /** Until the node has chosen a backend, it looks for an engine. */
  containers: z.optional(z.enum(CONTAINER_BACKENDS)),
  /** Whether `tendril node shell` is allowed. By default, only without an `upgradeKey`. */
  shell: z.optional(z.boolean()),
  upgradeKey: z.optional(z.string().check(z.regex(UPGRADE_KEY_PATTERN))),
});
/** Kept between starts, so that a restart needs no options. */
export type Profile = z.output<typeof profileSchema>;

/** For object literals: omits a property if its value is undefined. */
export function optional<K extends string, V>(key: K, value: V | undefined): { [P in K]?: V } {
  return (value === undefined ? {} : { [key]: value }) as { [P in K]?: V };
}

/**
 * Returns the orchestrator's name, which is that of its first replica unless it belongs to a formed
 * cluster.
 */
export function orchestratorName(profile: Profile): string {
  return profile.group?.name ?? profile.orchestratorName ?? profile.name;
}

const PROFILE = 'node.json';
const parseProfile = (text: string): Profile => extensible(profileSchema).parse(JSON.parse(text));
export const PROFILE_CHECKS = { [PROFILE]: parseProfile };

export async function readProfile(store: Store): Promise<Profile | null> {
  const text = await readText(store, PROFILE);
  if (text === null) return null;
  try {
    return parseProfile(text);
  } catch (cause) {
    throw new CodedError('data_dir_corrupt', PROFILE, [], cause);
  }
}

export function writeProfile(store: Store, profile: Profile): Promise<void> {
  return writeText(store, PROFILE, `${JSON.stringify(profile, null, 2)}\n`);
}
