/**
 * Which events and changes a user sees.
 *
 *  - access/hide-unknown-events: An event with an unknown subject is only for users who may read
 *    the audit trail.
 */

import { hideCode } from '../../changes/core/consent.ts';
import { isAllowed, type Principal } from '../../core/access/principal.ts';
import {
  isSystemEvent,
  scopeOfEvent,
  scopeOfInstance,
  scopeOfName,
  scopeOfVolume,
} from '../../core/access/scopes.ts';
import { unreachable } from '../../core/base/assert.ts';
import type { ResourceKind } from '../../core/kinds/kind.ts';
import { kindWithSingular } from '../../core/kinds/registry.ts';
import type { ErrorDetail } from '../../core/model/errors.ts';
import type { RequestRefusal } from '../../core/model/requests.ts';
import type { RevocationFacts } from '../../core/model/views/revocation.ts';
import type {
  ChildView,
  EventView,
  ResourceView,
  TokenView,
  ViewChange,
} from '../../core/model/views/views.ts';
import { scopeOfResource } from './needs.ts';

/** Returns the change as the user may see it, or null if it is hidden from the user. */
export function visibleChange(principal: Principal, change: ViewChange): ViewChange | null {
  switch (change.kind) {
    case 'service':
      return seesService(principal, change.name) ? change : null;
    case 'instance':
      return seesInstance(principal, change.name) ? change : null;
    case 'event':
      return seesEvent(principal, change.view) ? change : null;
    case 'child':
      if (!seesChild(principal, change.name)) return null;
      return { ...change, view: change.view && visibleChild(principal, change.view) };
    case 'resource': {
      const kind = kindWithSingular(change.resource);
      if (!kind || !seesResource(principal, kind, change.name)) return null;
      return { ...change, view: change.view && visibleResource(principal, kind, change.view) };
    }
    default:
      return unreachable(change);
  }
}

/** Hides the names of affected volumes and instances that the user may not see. */
export function visibleRefusal(principal: Principal, refusal: RequestRefusal): RequestRefusal {
  const { code, details, what } = refusal;
  if (code === 'needs_consent')
    return { code, what, details: details.map((one) => visibleHarm(principal, one)) };
  if (code !== 'would_lose_data' && code !== 'would_stop_services') return refusal;
  const scopeOf = code === 'would_lose_data' ? scopeOfVolume : scopeOfInstance;
  const isVisible = (field: string) =>
    isAllowed(principal, 'services.read', scopeOf(field.slice(field.indexOf('/') + 1)));
  return { code, what, details: details.filter(({ field }) => isVisible(field)) };
}

/** The labels of a node can stop the services of any namespace. */
function visibleHarm(principal: Principal, harm: ErrorDetail): ErrorDetail {
  const subject = harm.field.slice(harm.field.indexOf(':') + 1, harm.field.lastIndexOf('@'));
  const scope = subject.includes('/') ? scopeOfVolume(subject) : scopeOfName(subject);
  if (isAllowed(principal, 'services.read', scope)) return harm;
  return { field: hideCode(harm.field), message: 'This harms a service that you may not read.' };
}

export function seesService(principal: Principal, name: string): boolean {
  return isAllowed(principal, 'services.read', scopeOfName(name));
}

export function seesInstance(principal: Principal, id: string): boolean {
  return isAllowed(principal, 'services.read', scopeOfInstance(id));
}

export function seesResource(principal: Principal, kind: ResourceKind, name: string): boolean {
  return isAllowed(principal, kind.permissions.read, scopeOfResource(kind, name));
}

export function seesChild(principal: Principal, name: string): boolean {
  return isAllowed(principal, 'nodes.read') || principal.clusters?.includes(name) === true;
}

/**
 * Events with an unknown subject need the permission to read the audit trail
 * (access/hide-unknown-events).
 */
export function seesEvent(principal: Principal, event: Pick<EventView, 'subject'>): boolean {
  if (isSystemEvent(event)) return isAllowed(principal, 'system.read');
  const scope = scopeOfEvent(event) ?? undefined;
  const [word = ''] = event.subject.split('/', 1);
  // An operation's events need the permission for topologies, because they reveal a topology's
  // contents even though their subject does not name it.
  const kind = kindWithSingular(word === 'operation' ? 'topology' : word);
  const permission = kind?.permissions.read ?? (scope ? 'services.read' : 'audit.read');
  return isAllowed(principal, permission, scope);
}

/**
 * Hides the services and tasks that the user may not see, because those in other namespaces can use
 * a shared artifact.
 */
export function visibleResource(
  principal: Principal,
  kind: ResourceKind,
  view: ResourceView,
): ResourceView {
  if (kind.visibleView) return kind.visibleView(view, principal);
  if (!('usedBy' in view) || !Array.isArray(view.usedBy)) return view;
  const visible = { ...view, usedBy: view.usedBy.filter((user) => seesUser(principal, user)) };
  return visible;
}

/** `user` is the name of a service, or a reference such as `task/backup`. */
function seesUser(principal: Principal, user: string): boolean {
  const [singular = '', name] = user.split('/');
  if (name === undefined) return seesService(principal, user);
  const kind = kindWithSingular(singular);
  return kind !== undefined && seesResource(principal, kind, name);
}

/** Filters a child's view, in which each device names the instance that holds it. */
export function visibleChild(principal: Principal, view: ChildView): ChildView {
  const { summary } = view;
  if (!summary?.devices) return view;
  const devices = summary.devices.map((device) =>
    device.user === undefined || seesInstance(principal, device.user)
      ? device
      : { ...device, user: '(hidden)' },
  );
  return { ...view, summary: { ...summary, devices } };
}

/**
 * Whether the user may see the token. Users see their own tokens, and providers see the tokens for
 * machines.
 */
export function seesToken(principal: Principal, { user }: TokenView): boolean {
  if (isAllowed(principal, 'users.read')) return true;
  if (user === undefined) return isAllowed(principal, 'system.read');
  return user === principal.name && principal.identity?.groups === undefined;
}

export function visibleRevocation(principal: Principal, facts: RevocationFacts): RevocationFacts {
  const isSeen = (token: TokenView) => seesToken(principal, token);
  const members = facts.members.filter(({ name }) => seesChild(principal, name));
  return { ended: facts.ended.filter(isSeen), kept: facts.kept.filter(isSeen), members };
}
