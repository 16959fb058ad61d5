/**
 * A kind of resource: something that users declare in manifests. Each has a folder here and a line
 * in registry.ts; the API, its document, the command line and completion are made from what a kind
 * says of itself.
 */

import type * as z from 'zod/mini';
import type { Permission } from '../access/permissions.ts';
import type { ClientRequest, RequestRefusal } from '../model/requests.ts';
import type { SecretCipher } from '../model/spec/secrets.ts';
import type { ResourceView } from '../model/views/views.ts';
import type { Changes, RequestAnswer } from '../orchestrator/state/changes.ts';
import type { ResourceRecord } from '../orchestrator/state/records.ts';
import type { OrchestratorState } from '../orchestrator/state/state.ts';
import type { ViewContext } from '../orchestrator/views/views.ts';
import type { Impact } from './impact.ts';

/** What a manifest says, without the header. */
export interface Declaration<Spec = unknown> {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: Spec;
}

/** A manifest as parsed. */
export interface Resource<Spec = unknown> {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: Omit<Declaration, 'spec'> & { readonly namespace?: string | undefined };
  readonly spec: Spec;
}

/** What a cell of a table says; the command line chooses units, colours and how much of it fits. */
export type CellValue =
  | string
  | { readonly state: string }
  | { readonly reason: string }
  | { readonly sinceMs: number }
  | { readonly cpuMilli: number }
  | { readonly bytes: number };

/** The first column is the name. */
export interface KindColumn<View = ResourceView> {
  readonly head: string;
  /** Only with `-o wide`. */
  readonly wide?: true;
  value(view: View): CellValue;
}

export function formatLabels(labels: Readonly<Record<string, string>>): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',');
}

// Methods, not fields, so that a list can hold kinds with different specs and views.
/** `Stored`: the spec in the log. It differs from what users write if a part of it is sealed. */
export interface ResourceKind<
  Spec = unknown,
  View extends ResourceView = ResourceView,
  Stored = Spec,
> {
  /** As in manifests: `Config`. */
  readonly kind: string;
  /** The protocol version that introduced the kind (ADR 0062). */
  readonly since: number;
  /** As in commands and paths: `config`, `configs`, and shorter names. */
  readonly singular: string;
  readonly plural: string;
  readonly short: readonly string[];
  /** What a user needs to see such a resource, and to apply or delete it. */
  readonly permissions: { readonly read: Permission; readonly write: Permission };
  /** Its resources belong to namespaces. Otherwise they belong to the whole orchestrator. */
  readonly isNamespaced?: true;
  /** One line for help texts and the API's document. */
  readonly summary: string;
  /** Of the whole manifest. */
  readonly schema: z.ZodMiniType<Resource<Spec>>;
  readonly viewSchema: z.ZodMiniType<View>;
  readonly columns: readonly KindColumn<View>[];
  /** Only if `Stored` differs. Called as soon as a request has been checked. */
  seal?(declaration: Declaration<Spec>, cipher: SecretCipher): Declaration<Stored>;
  /** Only if some specs need a later protocol version than `since`. */
  sinceOfSpec?(spec: Stored): number;
  applyRequest(declaration: Declaration<Stored>): ClientRequest;
  deleteRequest(name: string): ClientRequest;
  views(context: ViewContext): readonly View[];
  view(name: string, context: ViewContext): View | null;
  /** Only if views show another spec than the stored one: what they would show. */
  preview?(declaration: Declaration<Stored>, context: ViewContext): unknown;
  /** What applying this would do to running instances. */
  impact(declaration: Declaration<Stored>, context: ViewContext): readonly Impact[];
  /** What the user should know before this is applied. Null: nothing. */
  warning?(declaration: Declaration<Stored>, context: ViewContext): string | null;
}

/**
 * The rules of a kind that is kept as `ResourceRecord`. Each changes the state, or refuses and
 * changes nothing.
 */
export interface ResourceRules<Spec = unknown> {
  apply(
    state: OrchestratorState,
    declaration: Declaration<Spec> & Pick<ResourceRecord, 'folderBytes'>,
    atMs: number,
    changes: Changes,
  ): RequestAnswer;
  /** For kinds that count against a quota: returns a refusal if applying would exceed it. */
  quota?(
    state: OrchestratorState,
    declaration: Declaration<Spec> & Pick<ResourceRecord, 'folderBytes'>,
  ): RequestRefusal | null;
  delete(state: OrchestratorState, name: string, atMs: number, changes: Changes): RequestAnswer;
}
