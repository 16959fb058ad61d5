/**
 * Everything that the orchestrator needs to know about one type of request. The permission, quota,
 * audit record and protocol version have no default, so a new request cannot bypass them.
 */

import type { HostUser } from '../../access/host-access.ts';
import type { Permission } from '../../access/permissions.ts';
import type { Principal, Scope } from '../../access/principal.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { Changes, RequestResult } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';
export interface RequestDefinition<Request> {
  /** The protocol version that every replica needs in order to apply the request (ADR 0005). */
  readonly since: number | ((request: Request) => number);
  /** The permissions that the sender needs (ADR 0017). */
  needs(request: Request): readonly RequiredPermission[];
  /** For permissions that depend on the state: returns a refusal if the sender lacks one. */
  refuseSender?(
    state: OrchestratorState,
    sender: Principal,
    request: Request,
  ): RequestRefusal | null;
  /** The programs, other than services, that the request starts (ADR 0018). */
  hostUsers?(state: OrchestratorState, request: Request): readonly HostUser[];
  /** Needed only if the request contains specs: returns a copy with each spec converted. */
  withSpecs?(request: Request, convert: ConvertSpec): object;
  /** What the audit trail records (ADR 0017). */
  audit(request: Request): AuditedAction | readonly AuditedAction[];
  /**
   * Set for requests that programs send by the thousand. Their audit records get a separate chain,
   * so that they cannot displace the user's other records.
   */
  readonly isFrequent?: true;
  /** Checks that also run before the request is proposed, so that a dry run shows their result. */
  readonly refuse?: (state: OrchestratorState, request: Request) => RequestRefusal | null;
  /** Returns a refusal if a quota would be exceeded. Null if the request never raises usage. */
  readonly quota: ((state: OrchestratorState, request: Request) => RequestRefusal | null) | null;
  /**
   * The namespaces in which the request creates something. They have to exist
   * (namespaces/must-exist).
   */
  readonly createsIn: ((request: Request) => readonly string[]) | null;
  /** Applies the committed request, or changes nothing and returns why it is refused. */
  apply(state: OrchestratorState, request: Request, changes: Changes, atMs: number): RequestResult;
}

/** Converts a spec to the form in which the log stores it, or back. */
export type ConvertSpec = (spec: ServiceSpec) => unknown;

export type RequestDefinitions<Request extends { readonly type: string }> = {
  readonly [Type in Request['type']]: RequestDefinition<Extract<Request, { type: Type }>>;
};

/**
 * A permission that a request needs, and where. Without a scope, it is required for all namespaces.
 */
export type RequiredPermission = readonly [permission: Permission, scope?: Scope | undefined];

export interface AuditedAction {
  /** The action to record. Defaults to `create` or `change`, depending on the outcome. */
  readonly action?: string;
  readonly subject: string;
  /**
   * Reads the affected part of the state. It is called before and after the request is applied, and
   * the audit record lists the difference.
   */
  readonly read?: (state: OrchestratorState) => unknown;
  /** Fixed details to record instead of a before-and-after difference. */
  readonly details?: object;
}

/** Audits a request as `action` on the resource that the request names. */
export function auditAs(kind: string, action: string) {
  return ({ name }: { readonly name: string }): AuditedAction => ({
    action,
    subject: `${kind}/${name}`,
  });
}

/** Leaves no audit record. Used for requests that machines send automatically. */
export const notAudited = (): readonly AuditedAction[] => [];

/**
 * Requires `system.write`. Used for requests about the orchestrator itself, including those that
 * users cannot send through any route.
 */
export const needsSystemWrite = (): readonly RequiredPermission[] => [['system.write']];
