/**
 * A kind of resource: something that users declare in manifests. Each kind has a folder here and a
 * line in registry.ts. The API, its OpenAPI document, the command line and completion are derived
 * from these definitions.
 */

import type * as z from 'zod/mini';
import type { HostUser } from '../access/host-access.ts';
import type { Permission } from '../access/permissions.ts';
import type { Principal } from '../access/principal.ts';
import { must } from '../base/assert.ts';
import type { Result } from '../base/result.ts';
import type { ClientRequest, RequestRefusal, ResourceRequest } from '../model/requests.ts';
import type { SecretCipher } from '../model/spec/secrets.ts';
import type { Finding } from '../model/validation.ts';
import type { ResourceView } from '../model/views/views.ts';
import type { Changes, RequestResult } from '../orchestrator/state/changes.ts';
import type { ResourceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import type { ViewContext } from '../orchestrator/views/views.ts';

/** The contents of a manifest, without the header. */
export interface Declaration<Spec = unknown> {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: Spec;
}

/** A parsed manifest. */
export interface Resource<Spec = unknown> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Omit<Declaration, 'spec'> & { readonly namespace?: string | undefined };
  readonly spec: Spec;
  /** What the user should know about how the API has completed the manifest. */
  readonly warning?: string | undefined;
}

/**
 * The value of a table cell. The command line chooses the units and colours, and how much to show.
 */
export type CellValue =
  | string
  | { readonly state: string }
  | { readonly reason: string }
  | { readonly sinceMs: number }
  | { readonly cpuMilli: number }
  | { readonly bytes: number };

/**
 * A column of the table that lists resources of a kind. The first column is the resource's name.
 */
export interface KindColumn<View = ResourceView> {
  readonly head: string;
  /** The column is shown only with `-o wide`. */
  readonly wide?: true;
  /** If set, the column is shown only if this is true for at least one row. */
  isNeededBy?(view: View): boolean;
  value(view: View): CellValue;
}

export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}

/** Appends the pending labels of a child to its other labels, as `(pending: zone=hq)`. */
export function withPending(labels: string, pending: readonly string[] | undefined): string {
  return pending ? `${labels} (pending: ${pending.join(',')})`.trimStart() : labels;
}

export interface MemberEffect {
  readonly kind: string;
  /** The name without the namespace. */
  readonly name: string;
  readonly effect: 'added' | 'changed' | 'removed';
}

// The functions are declared as methods rather than fields, so that TypeScript lets one list hold
// kinds with different spec and view types.
/**
 * Defines a kind of resource. `Stored` is the type of its spec in the log, which differs from what
 * users write if part of the spec is sealed.
 */
export interface ResourceKind<
  Spec = unknown,
  View extends ResourceView = ResourceView,
  Stored = Spec,
> {
  /** The name of the kind in manifests, such as `Config`. */
  readonly kind: string;
  /** The protocol version that introduced the kind (ADR 0005). */
  readonly since: number;
  /** The names used in commands and paths, such as `config`, `configs` and their abbreviations. */
  readonly singular: string;
  readonly plural: string;
  readonly short: readonly string[];
  /** The path of its routes after `/v1/`. Needed only if that is not the plural. */
  readonly path?: string;
  /** The permissions needed to read a resource of this kind, and to apply or delete one. */
  readonly permissions: { readonly read: Permission; readonly write: Permission };
  /** Set if resources of this kind belong to namespaces rather than to the whole orchestrator. */
  readonly isNamespaced?: true;
  /** Set if an application can own resources of this kind of a feature. */
  readonly isApplicationMember?: true;
  /** A one-line description for help texts and the OpenAPI document. */
  readonly summary: string;
  /** The schema of the whole manifest. */
  readonly schema: z.ZodMiniType<Resource<Spec>>;
  /** The schema of a name in a route. Needed only if the kind's names are paths. */
  readonly nameSchema?: z.ZodMiniType<string, string>;
  readonly viewSchema: z.ZodMiniType<View>;
  readonly columns: readonly KindColumn<View>[];
  /**
   * Gives final names to the resources that the spec contains, and passes each to `resolve`. Needed
   * only if it contains any. `resource` already has its full name.
   */
  resolveMembers?(
    resource: Resource<Spec>,
    resolve: (member: Resource) => Result<Resource, readonly Finding[]>,
  ): Result<Resource<Spec>, readonly Finding[]>;
  /**
   * Converts a declaration to its stored form, as soon as the request has been validated. Needed
   * only if `Stored` differs from `Spec`.
   */
  seal?(
    declaration: Declaration<Spec>,
    cipher: SecretCipher,
    earlier?: EarlierSeal<Stored>,
  ): Declaration<Stored>;
  /** The inverse of `seal`. Needed only if the kind also has `keysField`. */
  unseal?(spec: Stored, cipher: SecretCipher): Spec;
  /** The field of the spec whose keys can be set and removed one at a time, if it has one. */
  readonly keysField?: 'data' | 'values';
  /**
   * Returns the protocol version that this spec requires. Needed only if some specs require a later
   * version than `since`.
   */
  sinceOfSpec?(spec: Stored): number;
  applyRequest(declaration: Declaration<Stored>): ClientRequest;
  /**
   * Builds one request that applies several declarations atomically. Needed only if the resources
   * of one manifest must be applied together or not at all. The outcome of the request has an entry
   * in `effects` for each declaration.
   */
  applyAllRequest?(declarations: readonly Declaration<Stored>[]): ClientRequest;
  deleteRequest(name: string): ClientRequest;
  views(context: ViewContext): readonly View[];
  view(name: string, context: ViewContext): View | null;
  /** Drops the details that no column shows. Needed only if they make a long list slow. */
  briefView?(view: View): View;
  /** Removes what the user may not read. Needed only if a view describes other resources. */
  visibleView?(view: View, principal: Principal): View;
  /** Returns the spec as views would show it. Needed only if that differs from the stored spec. */
  preview?(declaration: Declaration<Stored>, context: ViewContext): unknown;
  /** Compares the resources that two specs of views contain. Needed only if they contain any. */
  compareMembers?(before: View['spec'] | undefined, after: View['spec']): MemberEffect[];
  /** The spec for YAML output, with units. Parsing the result must give the same spec. */
  writtenSpec?(spec: Spec): unknown;
  /** The fields that a rollback has filled in, now and after this is applied. */
  compareRestored?(
    declaration: Declaration<Stored>,
    state: OrchestratorState,
    next: OrchestratorState,
  ): { readonly before: object; readonly after: object } | undefined;
  /** A warning to show before the declaration is applied, or null if there is none. */
  warning?(declaration: Declaration<Stored>, context: ViewContext): string | null;
}

/**
 * The rules of a kind that is stored as `ResourceRecord`. Each method either changes the state, or
 * refuses and changes nothing.
 */
export interface ResourceRules<Spec = unknown> {
  /** For members of applications: how many resources of this kind an orchestrator may have. */
  readonly max?: number;
  /** For members of applications: why `apply` would refuse the declaration, apart from limits. */
  findProblem?(state: OrchestratorState, declaration: Declaration<Spec>): string | null;
  apply(
    state: OrchestratorState,
    declaration: Declaration<Spec> &
      Pick<ResourceRequest, 'checkedAgainst' | 'folderBytes' | 'tokenId'>,
    atMs: number,
    changes: Changes,
  ): RequestResult;
  /** For kinds that count against a quota: returns a refusal if applying would exceed it. */
  quota?(
    state: OrchestratorState,
    declaration: Declaration<Spec> & Pick<ResourceRecord, 'folderBytes'>,
  ): RequestRefusal | null;
  /**
   * Returns a refusal if the sender lacks a permission, like `RequestDefinition.refuseSender`.
   * `spec` is undefined for a deletion.
   */
  refuseSender?(
    state: OrchestratorState,
    sender: Principal,
    name: string,
    spec: Spec | undefined,
  ): RequestRefusal | null;
  /** For kinds that declare programs: the programs that applying may start (ADR 0018). */
  hostUsers?(state: OrchestratorState, declaration: Declaration<Spec>): readonly HostUser[];
  /** Builds the API view of a record. Needed only if the kind uses `viewsFromRules`. */
  view?(record: ResourceRecord, context: ViewContext): ResourceView;
  delete(state: OrchestratorState, name: string, atMs: number, changes: Changes): RequestResult;
}

/**
 * Implements `views` and `view` for a kind by delegating to its rules. The command line and the
 * dashboard load every kind but no rules, so this keeps the code for a feature's state out of them.
 */
export function viewsFromRules<View extends ResourceView>(
  kind: string,
): Pick<ResourceKind<unknown, View>, 'views' | 'view'> {
  const viewOf = (record: ResourceRecord, context: ViewContext) =>
    must(context.rules.get(kind)?.view?.(record, context), `a view of ${kind}`) as View;
  return {
    views: (context) => context.state.resourcesOf(kind).map((record) => viewOf(record, context)),
    view(name, context) {
      const record = context.state.resource(kind, name);
      return record ? viewOf(record, context) : null;
    },
  };
}

export interface EarlierSeal<Stored> {
  /** The spec that the declaration replaces. */
  readonly spec: Stored | undefined;
  /** Whether the value of this key must count as new, even if it is the same. */
  readonly isRenewed: (key: string) => boolean;
}
