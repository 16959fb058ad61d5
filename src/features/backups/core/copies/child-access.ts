/**
 * Decides what a child may do with copies, and rewrites its requests to this orchestrator's paths.
 *
 * Invariant:
 *  - backups/own-copies-only: A cluster reaches only the copies of its part of the tree, and a node
 *    only those of its own applications. A grant adds the right to read one snapshot.
 */
import { limits } from '../../../../core/base/limits/limits.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { ChildPeer } from '../../../../core/model/messages/membership.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { applicationOfUser } from '../../../../data/core/application-data.ts';
import { ownerOf, ownerOfService } from '../../../../data/core/volumes.ts';
import { declaredSite } from '../../../../services/sites/core/declared-sites.ts';
import { translateApplication } from './layout.ts';
import { copyLimits } from './limits.ts';
import type { CopyCall } from './messages.ts';

/** Lets a child read one snapshot, even if the child does not run the application yet. */
export interface CopyGrant {
  readonly child: string;
  readonly application: string;
  readonly id: string;
  /** Whether the snapshot may come from a site whose copies the child cannot read otherwise. */
  readonly allowsOtherSite: boolean;
}

export class ChildCopyAccess {
  readonly #hasApplication: (node: string, application: string) => boolean;
  /** `untilMs` is in monotonic time. */
  readonly #grants = new Map<string, CopyGrant & { readonly untilMs: number }>();

  constructor(hasApplication: (node: string, application: string) => boolean) {
    this.#hasApplication = hasApplication;
  }

  grant(grant: CopyGrant, elapsedMs: number): void {
    for (const [key, { untilMs }] of this.#grants)
      if (untilMs <= elapsedMs) this.#grants.delete(key);
    const untilMs = elapsedMs + copyLimits.copyGrantMs;
    this.#grants.set(`${grant.child} ${grant.application} ${grant.id}`, { ...grant, untilMs });
  }

  /** Returns the request to carry out for a current member. Throws `forbidden` or `not_found`. */
  admit(
    { kind, name }: Pick<ChildPeer, 'kind' | 'name'>,
    call: CopyCall,
    elapsedMs: number,
  ): CopyCall {
    if (call.type === 'forget') throw new CodedError('forbidden', 'a child cannot delete copies');
    const isCluster = kind === 'cluster';
    const stamp = (path: string) => (path === '' ? name : `${name}/${path}`);
    const site = isCluster ? stamp(call.site) : '';
    if (site.length > limits.nodePathLength)
      throw new CodedError('forbidden', 'the path of the site is too long');
    // A region uses its grant only for a site to which it has granted the snapshot in turn.
    if ((call.type === 'open' || call.type === 'read') && (call.scope ?? call.site) === '') {
      const application = translateApplication(call.application, site, '') ?? '';
      const grant = this.#grants.get(`${name} ${application} ${call.id}`);
      if (grant && elapsedMs < grant.untilMs)
        return { ...call, site, scope: grant.allowsOtherSite ? '' : undefined };
    }
    if (!isCluster && !this.#hasApplication(name, call.application))
      throw new CodedError(
        'to' in call ? 'forbidden' : 'not_found',
        `${call.application} is not an application of ${name}`,
      );
    if (call.type === 'list' || call.type === 'open' || call.type === 'read')
      return {
        ...call,
        site,
        scope: isCluster && call.scope !== undefined ? stamp(call.scope) : undefined,
      };
    if (isCluster && call.to === 'peer') throw new CodedError('forbidden', 'only nodes have peers');
    return { ...call, site };
  }
}

/** Whether the node is assigned the application, or has volumes from an earlier assignment. */
export function nodeHasApplication(
  state: OrchestratorState,
  node: string,
  application: string,
): boolean {
  const isAssigned = state
    .instancesOn(node)
    .some(
      (one) =>
        applicationOfUser({ owner: ownerOf(state, one), spec: state.specOf(one) }) === application,
    );
  // A volume that is known only from the node's own report proves nothing.
  const hasVolume = (owner: string) =>
    state.volumes.at(owner, node).some(({ binding }) => binding === 'used');
  const isLeft = state.volumes
    .allAt(node)
    .some(({ binding, leftBy }) => binding === 'used' && leftBy === application);
  if (isAssigned || isLeft || hasVolume(application)) return true;
  return [...state.services.values()].some((service) => {
    const owner = ownerOfService(service);
    return (
      hasVolume(owner) &&
      [...service.specs.values()].some((spec) => applicationOfUser({ owner, spec }) === application)
    );
  });
}

/**
 * The site whose quota a site uses: the nearest declared one on its path, or else the direct child.
 * A stolen box could otherwise invent sites below itself to get more space.
 */
export function quotaHolderOf(state: OrchestratorState, site: string): string {
  if (!site.includes('/') || declaredSite(state, site)) return site;
  return quotaHolderOf(state, site.slice(0, site.lastIndexOf('/')));
}
