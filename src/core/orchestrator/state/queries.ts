/**
 * What the kernel's rules need to know about the state of features. `src/features/state.ts` lists
 * the implementations. A query reads only the replicated state, so `apply` may use it.
 */

import type { HostAccess } from '../../access/host-access.ts';
import type { Scope } from '../../access/principal.ts';
import type { MemberRequest } from '../../model/application-requests.ts';
import type { HttpChallenge } from '../../model/messages/publication.ts';
import type { ObjectView } from '../../model/object.ts';
import type { QuotaUse } from '../../model/quota.ts';
import type { PairStatus } from '../../model/sites/pair.ts';
import type { BlobReference } from '../../model/spec/artifact.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { ActiveAlert } from '../../model/views/active-alert.ts';
import type { OrchestratorState } from './state.ts';

export interface StateQueries {
  /** The programs, other than services, that users have declared. */
  declaredPrograms?(state: OrchestratorState): readonly DeclaredProgram[];
  /** The feature's resources that need one such as `Secret/key` without running a program. */
  readersOf?(state: OrchestratorState, resource: string): readonly ResourceUser[];
  /** The programs, other than instances, that are assigned to the child. */
  programsOn?(state: OrchestratorState, child: string): readonly AssignedProgram[];
  /** The blobs that children or the parent may still fetch, and that must not be evicted. */
  blobsInUse?(state: OrchestratorState): Iterable<BlobReference>;
  /** Whether the member of a release needs an image that this orchestrator no longer has. */
  lacksImage?(state: OrchestratorState, member: MemberRequest): boolean;
  /** Whether the program has an image that was pushed here, or resolved with a login. */
  hasPrivateImage?(state: OrchestratorState, spec: ServiceSpec, namespace: string): boolean;
  /** The images that exist only here, which a backup includes in this order while it has space. */
  pushedImages?(state: OrchestratorState): readonly { name: string; folders: BlobReference[] }[];
  /** The members of this orchestrator's own formation, and of the clusters that it has formed. */
  formationMembers?(state: OrchestratorState): ManagedCluster['members'];
  /** This site's copy of its parent's `revocations`. */
  parentRevocations?(state: OrchestratorState): readonly string[];
  /** Returns the stored objects of all namespaces. */
  objects?(state: OrchestratorState): Iterable<ObjectView>;
  /** What the feature counts against the namespace's quota. */
  useIn?(state: OrchestratorState, namespace: string): QuotaUse;
  /** Unfinished work that prevents the deletion of the namespace, such as `run report-7`. */
  workIn?(state: OrchestratorState, namespace: string): readonly string[];
  /** Whether the feature is creating a cluster of this name, which may not have joined yet. */
  createsCluster?(state: OrchestratorState, name: string): boolean;
  /** The labels of the nodes that the feature has put into this cluster, as claims. */
  labelsGivenTo?(state: OrchestratorState, cluster: string): readonly string[];
  /** The namespace to which the feature has dedicated this child, if any. */
  dedicatedTo?(state: OrchestratorState, child: string): string | undefined;
  /** The children that must not get new data now, each with the reason. */
  closedChildren?(state: OrchestratorState): [child: string, reason: string][];
  /** Returns the feature's claim on a free node, or null if it has none. */
  claimOn?(state: OrchestratorState, node: string): NodeClaim | null;
  /**
   * Describes this orchestrator's own cluster if the feature has created it, and returns null
   * otherwise.
   */
  managedCluster?(state: OrchestratorState): ManagedCluster | null;
  /** The tasks that were declared here and whose last run has failed. */
  failedTasks?(state: OrchestratorState): readonly FailedTask[];
  /** The names of the declared tasks whose last run has not ended. */
  runningTasks?(state: OrchestratorState): readonly string[];
  /** Why this orchestrator lacks a backup that it needs, or its last one has failed. */
  backupProblem?(state: OrchestratorState): { reason: string; hasFailed: boolean } | null;
  /** The user as whom the feature may apply this application again, without a new request. */
  sourceUserOf?(state: OrchestratorState, application: string): string | undefined;
  /** The applications that cannot be updated from their source. */
  failedSources?(state: OrchestratorState): readonly FailedSource[];
  /** The values of the TXT record with which pending DNS-01 challenges are answered. */
  dnsChallenges?(state: OrchestratorState): readonly string[];
  /** The hosts with `tls: auto` that need an operator. */
  failedCertificates?(state: OrchestratorState, nowMs: number): readonly FailedCertificate[];
  /** The sites whose serial number a second machine has presented. */
  contestedSites?(state: OrchestratorState): readonly { name: string; reason: string }[];
  /** The state of the pair of boxes on which this site runs. */
  pair?(state: OrchestratorState): PairStatus | undefined;
  /** The alerts that fire for what this orchestrator observes itself, oldest first. */
  ownAlerts?(state: OrchestratorState): readonly OwnAlert[];
  /** All alerts that are firing, including those that sites have reported. */
  activeAlerts?(state: OrchestratorState): readonly ActiveAlert[];
  /**
   * What the feature has for a host in `PublishedPorts.automaticHosts`. An entry that changes the
   * response must set `Changes.hasNewCertificates`.
   */
  automaticCertificate?(
    state: OrchestratorState,
    host: string,
    namespace: string,
  ): AutomaticCertificate | undefined;
}

export interface AutomaticCertificate {
  /** `text` is sealed like a Secret's: the JSON of `[{ certificate, key }]`. */
  readonly certificate?: { readonly digest: string; readonly text: string } | undefined;
  /** At most `limits.hostChallenges`. */
  readonly challenges?: readonly HttpChallenge[] | undefined;
  /** Why the certificate is missing or was not renewed. It becomes the reason of the service. */
  readonly problem?: string | undefined;
}

interface OwnAlert {
  readonly type: string;
  /** The name of the subject, and how many levels above this orchestrator it was declared. */
  readonly name: string;
  readonly level: number;
  readonly reason: string;
}

interface FailedSource {
  readonly name: string;
  readonly reason: string;
  /** The source could not be polled, which often ends by itself. */
  readonly mayBeOutage: boolean;
}

interface FailedCertificate {
  readonly service: string;
  readonly host: string;
  readonly reason: string;
  /** The host has no certificate yet, and its next order may well succeed. */
  readonly isNew: boolean;
}

interface FailedTask {
  readonly name: string;
  /** The id of the run. */
  readonly run: string;
  readonly reason: string;
  readonly atMs: number;
}

export interface ResourceUser {
  /** The kind as messages name it, such as `task`. */
  readonly singular: string;
  readonly name: string;
}

export interface DeclaredProgram extends ResourceUser {
  /** The configs, secrets and artifacts that the program uses, as `Config/web`. */
  readonly resources: readonly string[];
  readonly access: readonly HostAccess[];
  readonly spec: ServiceSpec;
}

export interface AssignedProgram {
  /** The id by which the child knows the program. */
  readonly id: string;
  readonly scope: Scope;
  readonly spec: ServiceSpec;
}

/** How a free node is involved in a cluster below this orchestrator. */
export interface NodeClaim {
  /** The node is a member, or is set aside to become one. */
  readonly isReserved: boolean;
  readonly isMember: boolean;
  /** The cluster of a member. */
  readonly cluster: string | undefined;
  /** The node has left a cluster that still exists. */
  readonly isFormerMember: boolean;
}

/** A cluster whose members are chosen by its parent rather than by an operator. */
export interface ManagedCluster {
  readonly members: readonly {
    readonly name: string;
    readonly publicKeyFingerprint: string;
    readonly isVoter: boolean;
  }[];
  /** How long the cluster keeps the usage history of its nodes, in milliseconds. */
  readonly retention?: number | undefined;
  /** The only namespace whose work the cluster runs. */
  readonly dedicatedTo?: string | undefined;
}

export function declaredPrograms(state: OrchestratorState): readonly DeclaredProgram[] {
  return state.queries.flatMap((feature) => feature.declaredPrograms?.(state) ?? []);
}

export function featureProgramsOn(
  state: OrchestratorState,
  child: string,
): readonly AssignedProgram[] {
  return state.queries.flatMap((feature) => feature.programsOn?.(state, child) ?? []);
}

export function storedObjects(state: OrchestratorState): readonly ObjectView[] {
  return state.queries.flatMap((feature) => [...(feature.objects?.(state) ?? [])]);
}

export function automaticCertificateOf(
  state: OrchestratorState,
  host: string,
  namespace: string,
): AutomaticCertificate | undefined {
  return state.queries.flatMap(
    (one) => one.automaticCertificate?.(state, host, namespace) ?? [],
  )[0];
}

export function claimOn(state: OrchestratorState, node: string): NodeClaim | null {
  for (const feature of state.queries) {
    const claim = feature.claimOn?.(state, node);
    if (claim) return claim;
  }
  return null;
}

export function managedClusterOf(state: OrchestratorState): ManagedCluster | null {
  for (const feature of state.queries) {
    const cluster = feature.managedCluster?.(state);
    if (cluster) return cluster;
  }
  return null;
}
