/** Determines the settings of a node from the stored ones and the given options. */

import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { isName, trimHyphens } from '../../core/base/ids.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { PlacementPolicyName, Position } from '../../core/model/spec/service.ts';
import type { LeadershipMode, ReplicaRole } from '../../core/model/views/replicas.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Store } from '../../ports/store.ts';
import { type DnsSettings, settleDns } from '../../services/self-organising/node/dns-settings.ts';
import { readMemberKey } from '../membership.ts';
import { checkLog } from '../replica/log.ts';
import { readReplicaKey, replicaIdOf } from '../replica/replica-identity.ts';
import { joinAsReplica, joinParent } from './join.ts';
import { type LogSettings, settleLog } from './log-settings.ts';
import { type OidcFlags, settleOidc } from './oidc-settings.ts';
import { type IsolationMode, optional, type Profile, writeProfile } from './profile.ts';

export const DEFAULT_LISTEN = '0.0.0.0:7443';

/** An undefined option keeps the stored setting, or has its default at the first start. */
export interface UpOptions extends OidcFlags {
  readonly directory: string;
  readonly name?: string | undefined;
  /** The URL of the orchestrator to join as a worker, or with `role` as a replica. */
  readonly join?: string | undefined;
  readonly role?: ReplicaRole | undefined;
  /** Only for the first replica of an orchestrator. */
  readonly leadership?: LeadershipMode | undefined;
  /** The URL of the orchestrator to join as a cluster. */
  readonly parent?: string | undefined;
  /** The URL of the orchestrator at which a new node waits for its name and its role. */
  readonly enrol?: string | undefined;
  readonly serialFrom?: string | undefined;
  readonly token?: string | undefined;
  /** The file that contains the token. A node that has joined does not need the file any more. */
  readonly tokenFile?: string | undefined;
  /**
   * The token from the environment. It may be meant for the CLI, so a node that has already joined
   * ignores it.
   */
  readonly environmentToken?: string | undefined;
  readonly works?: boolean | undefined;
  readonly listen?: string | undefined;
  readonly advertise?: readonly string[] | undefined;
  readonly publicUrl?: string | undefined;
  readonly broker?: string | undefined;
  /**
   * The settings of an external log. Only set if the orchestrator's log is outside its data
   * directory.
   */
  readonly log?: LogSettings | undefined;
  /** Only for an orchestrator. Null turns the DNS server off. */
  readonly dns?: Partial<DnsSettings> | null | undefined;
  /** Only for an orchestrator: a file with the positions of users. */
  readonly userPositions?: string | undefined;
  readonly policy?: PlacementPolicyName | undefined;
  /** Only for an orchestrator: the file of a policy module. Null removes the module. */
  readonly policyModule?: string | null | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly position?: Position | undefined;
  readonly positionFrom?: string | undefined;
  readonly address?: string | undefined;
  readonly peerPort?: number | undefined;
  readonly isPeerPortPublic?: boolean | undefined;
  readonly load?: Profile['load'];
  readonly loadFrom?: string | undefined;
  readonly overload?: Profile['overload'];
  readonly devices?: Profile['devices'];
  readonly cpu?: number | undefined;
  readonly memory?: number | undefined;
  readonly isolation?: IsolationMode | undefined;
  readonly containers?: Profile['containers'];
  readonly shell?: boolean | undefined;
  readonly upgradeKey?: string | undefined;
  readonly certificateLifetimeMs?: number | undefined;
  readonly dockerHost?: string | undefined;
}

/**
 * Applies the options to the stored profile, and joins an orchestrator if they ask for it. `stored`
 * is null on the first start.
 */
export async function updateProfile(
  components: { readonly store: Store; readonly clock: Clock },
  options: UpOptions,
  stored: Profile | null,
): Promise<Profile> {
  const { store } = components;
  checkOptions(options, stored);
  const orchestrates =
    stored?.orchestrates ?? (options.join === undefined || options.role !== undefined);
  checkLog(options, orchestrates);
  if (!orchestrates && (options.dns || options.userPositions || options.policyModule))
    throw new CodedError(
      'invalid_request',
      '--dns, --dns-zone, --user-positions and --policy-module are for orchestrators, and this node is a worker',
    );
  if (!orchestrates && options.oidcIssuer)
    throw new CodedError('invalid_request', '--oidc-issuer is for orchestrators, not for workers');
  // Only check a newly specified module. One that has broken since the last start must not prevent
  // the orchestrator from starting.
  if (options.policyModule && options.policyModule !== stored?.policyModule)
    await (await import('../../services/scheduling/node/policy-module.ts')).checkPolicyModule(
      components,
      options.policyModule,
    );
  const isReplica = options.join !== undefined && orchestrates;
  if (isReplica && stored && !stored.group)
    throw new CodedError(
      'conflict',
      'this data directory belongs to another orchestrator; a replica needs a different --data-dir',
    );
  const token = await findToken(options, stored);
  const url = options.join ?? options.parent;
  const parent = stored?.parent ?? null;
  const base = mergeSettings(options, stored, {
    orchestrates,
    uid: stored?.uid ?? (await newUid(store, isReplica)),
  });
  const joinAs = async (name: string): Promise<Profile> => {
    const named = { ...base, name };
    if (url === undefined) return named;
    return isReplica
      ? joinAsReplica(components, named, { url, role: options.role ?? 'voter', token })
      : { ...named, parent: await joinParent(components, named, { url, token }) };
  };
  const profile = await joinAs(base.name).catch(async (error: unknown) => {
    const isDefault = stored === null && options.name === undefined;
    if (!isDefault || !mayNeedSuffix(error)) throw error;
    return joinAs(addSuffix(base.name, await (isReplica ? readReplicaKey : readMemberKey)(store)));
  });
  // Stored now, because a node must not forget that it has joined. Other changes are only stored
  // once the node runs with them, since a new port may be in use.
  if (stored === null || profile.parent !== parent || profile.group !== stored.group)
    await writeProfile(store, profile);
  return profile;
}

/** Why the given token has no effect, if it has none. `joined` is the profile after the join. */
export function tokenProblem(options: UpOptions, joined?: Profile): string | null {
  const { enrol, join, parent, token, tokenFile } = options;
  if (parent !== undefined && joined?.parent === null)
    return '--parent has no effect on a learner; to join another parent, use it at a voter';
  return (token ?? tokenFile) !== undefined && (join ?? parent ?? enrol) === undefined
    ? 'a token needs an address: --join URL for a worker, or --parent URL for a site'
    : null;
}

function checkOptions(options: UpOptions, stored: Profile | null): void {
  if (options.join !== undefined && options.parent !== undefined)
    throw new CodedError(
      'invalid_request',
      '--join starts a worker and --parent starts a site: use only one of them',
    );
  // An unused token is only an error on the first start, when the node would become a root by
  // mistake. An existing node must still be able to start with its old flags.
  const problem = tokenProblem(options);
  if (problem !== null && stored === null) throw new CodedError('invalid_request', problem);
  const name = options.name ?? stored?.name ?? defaultName();
  if (!isName(name))
    throw new CodedError(
      'invalid_request',
      `--name ${name}: a name may contain only lower-case letters, digits and "-"`,
    );
  if (stored && name !== stored.name)
    throw new CodedError(
      'conflict',
      `this data directory belongs to ${stored.name}; a different name needs a different --data-dir`,
    );
  if (options.role !== undefined && options.join === undefined && !stored?.orchestrates)
    throw new CodedError('invalid_request', '--role requires --join URL and a token');
  const isFirstReplica = stored?.orchestrates === true && !stored.group;
  if (isFirstReplica && options.join !== undefined && options.role === undefined)
    throw new CodedError(
      'conflict',
      'this data directory belongs to an orchestrator; a worker needs a different --data-dir',
    );
}

function mergeSettings(
  options: UpOptions,
  stored: Profile | null,
  { uid, orchestrates }: Pick<Profile, 'uid' | 'orchestrates'>,
): Profile {
  return {
    uid,
    name: options.name ?? stored?.name ?? defaultName(),
    orchestrates,
    works: options.works ?? stored?.works ?? true,
    parent: stored?.parent ?? null,
    listen: options.listen ?? stored?.listen ?? DEFAULT_LISTEN,
    advertise: [...(options.advertise ?? stored?.advertise ?? [])],
    policy: options.policy ?? stored?.policy ?? 'spread',
    labels: { ...(options.labels ?? stored?.labels ?? {}) },
    ...optional('spentToken', stored?.spentToken),
    ...optional('group', stored?.group),
    ...optional('log', settleLog(options.log, { isFirstStart: stored === null, log: stored?.log })),
    ...optional('leadership', stored?.leadership ?? options.leadership),
    ...optional('publicUrl', options.publicUrl ?? stored?.publicUrl),
    ...optional('broker', options.broker ?? stored?.broker),
    ...optional('dns', settleDns(options.dns, stored?.dns)),
    ...optional('oidc', settleOidc(options, stored?.oidc)),
    ...optional('userPositions', options.userPositions ?? stored?.userPositions),
    ...optional(
      'policyModule',
      options.policyModule === null ? undefined : (options.policyModule ?? stored?.policyModule),
    ),
    ...optional('position', options.position ?? stored?.position),
    ...optional(
      'positionFrom',
      options.positionFrom ?? (options.position ? undefined : stored?.positionFrom),
    ),
    ...optional('serialFrom', options.serialFrom ?? stored?.serialFrom),
    ...optional('address', options.address ?? stored?.address),
    ...optional('peerPort', options.peerPort ?? stored?.peerPort),
    ...optional('isPeerPortPublic', options.isPeerPortPublic ?? stored?.isPeerPortPublic),
    ...optional('load', options.load ?? stored?.load),
    ...optional('loadFrom', options.loadFrom ?? stored?.loadFrom),
    ...optional('overload', options.overload ?? stored?.overload),
    ...optional('devices', options.devices ?? stored?.devices),
    ...optional('cpu', options.cpu ?? stored?.cpu),
    ...optional('memory', options.memory ?? stored?.memory),
    ...optional('isolation', options.isolation ?? stored?.isolation),
    // A later request needs the checks of `settleContainerBackend`.
    ...optional('containers', (stored ?? options).containers),
    ...optional('shell', options.shell ?? stored?.shell),
    ...optional('upgradeKey', options.upgradeKey ?? stored?.upgradeKey),
  };
}

/**
 * A joining replica's id is derived from its key, which is stored first, so a retry after a lost
 * response joins as the same replica.
 */
async function newUid(store: Store, isReplica: boolean): Promise<string> {
  return isReplica ? replicaIdOf(await readReplicaKey(store)) : randomBytes(8).toString('hex');
}

export async function findToken(
  { token, tokenFile, environmentToken }: UpOptions,
  stored: Profile | null,
): Promise<string | undefined> {
  const hasParent = stored !== null && stored.parent !== null;
  const hasJoined = hasParent || stored?.group !== undefined;
  const given =
    token ?? (tokenFile === undefined ? undefined : await readToken(tokenFile, hasJoined));
  return given ?? (hasParent ? undefined : environmentToken);
}

async function readToken(file: string, hasJoined: boolean): Promise<string | undefined> {
  try {
    return (await readFile(file, 'utf8')).trim();
  } catch (error) {
    if (hasJoined) return undefined;
    throw new CodedError(
      'invalid_request',
      `--token-file ${file} cannot be read`,
      [{ field: '', message: (error as Error).message }],
      error,
    );
  }
}

/** The node itself may have used up the token, in a join with a suffix whose response was lost. */
function mayNeedSuffix(error: unknown): boolean {
  return error instanceof CodedError && ['name_taken', 'token_used_up'].includes(error.code);
}

/** The suffix comes from the stored key, so that a retry joins under the same name (ADR 0015). */
function addSuffix(name: string, keyPem: string): string {
  return `${trimHyphens(name.slice(0, 56))}-${replicaIdOf(keyPem).slice(0, 6)}`;
}

/** Derives a valid node name from the machine's host name. */
export function defaultName(): string {
  const host = hostname().toLowerCase().split('.', 1)[0] ?? '';
  const name = trimHyphens(host.replace(/[^a-z0-9-]/g, '-')).slice(0, 63);
  return isName(name) ? name : 'node';
}
