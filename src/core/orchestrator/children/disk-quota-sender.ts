/**
 * Sends each child the `disk` quotas of the namespaces that have instances or tasks there, and of
 * no others (ADR 0039). A child forgets them when it opens a new session.
 */

import type { Scope } from '../../access/principal.ts';
import { scopeOfInstance } from '../../access/scopes.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import type { NamespaceSpec } from '../../kinds/namespace/schema.ts';
import { type DiskQuota, DiskQuotas } from '../../model/messages/disk-quotas.ts';
import type { OrchestratorContext } from '../context.ts';
import { featureProgramsOn } from '../state/queries.ts';
import { withoutChanges } from './desired.ts';
import type { ObservedChild } from './observed-child.ts';

export class DiskQuotaSender {
  /** The quotas that the parent has sent. They are not replicated. */
  readonly ofParent = new DiskQuotas();
  readonly #context: OrchestratorContext;
  readonly #current = new DiskQuotas();
  readonly #sent = new WeakMap<ObservedChild, { session: string; quotas: DiskQuotas }>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Checks whether any disk quota has changed, and sends the changes to the children. */
  timePassed(): void {
    const { observations, state } = this.#context;
    const own = state.resourcesOf('Namespace').flatMap(({ name, spec }) => {
      const bytes = (spec as NamespaceSpec).quota?.disk; // parsed when it was applied
      return bytes === undefined ? [] : { namespace: name, level: 0, bytes };
    });
    const inherited = this.ofParent.all.map((quota) => ({ ...quota, level: quota.level + 1 }));
    const quotas = [...own, ...inherited].slice(0, limits.diskQuotas);
    const before = this.#current.all;
    if (isEqual(quotas, before)) return;
    this.#current.clear();
    this.#current.change(quotas);
    for (const child of observations.children.keys()) this.#send(child, this.#scopesOn(child));
  }

  /**
   * Sends the child the quotas of all namespaces that have work on it. Called after the response to
   * its hello.
   */
  sendAll(child: string): void {
    if (!this.#current.isEmpty) this.#send(child, this.#scopesOn(child));
  }

  /**
   * Sends the child the quotas for the instances or task attempts that it has just been assigned.
   */
  sendFor(child: string, works: readonly { id: string }[], scopeOf: (id: string) => Scope): void {
    if (this.#current.isEmpty || works.length === 0) return;
    this.#send(
      child,
      works.map(({ id }) => scopeOf(id)),
    );
  }

  /**
   * Returns the namespaces that have work on the child, plus those whose quotas it was sent
   * earlier, because these may have changed.
   */
  #scopesOn(child: string): readonly Scope[] {
    const { observations, state } = this.#context;
    const link = observations.children.get(child);
    const sent = link && this.#sent.get(link);
    return [
      ...(sent && sent.session === link.session ? sent.quotas.all : []),
      ...[...state.instancesOn(child)].map(({ id }) => scopeOfInstance(id)),
      ...featureProgramsOn(state, child).map(({ scope }) => scope),
    ];
  }

  #send(child: string, scopes: readonly Scope[]): void {
    const context = this.#context;
    const link = context.observations.children.get(child);
    if (!link?.session || link.via !== null) return;
    const { session } = link;
    const known = this.#sent.get(link);
    const sent = known?.session === session ? known : { session, quotas: new DiskQuotas() };
    this.#sent.set(link, sent);
    const diskQuotas: DiskQuota[] = [];
    for (const { level, namespace } of scopes) {
      const quota = { namespace, level, bytes: this.#current.bytesOf({ level, namespace }) };
      if (quota.bytes === sent.quotas.bytesOf(quota)) continue;
      if (diskQuotas.length === limits.diskQuotas) break;
      sent.quotas.change([quota]);
      diskQuotas.push(quota);
    }
    if (diskQuotas.length === 0) return;
    const message = { ...withoutChanges(context.state, link, session), diskQuotas };
    context.emit({ type: 'sendToChild', child, message });
  }
}
