/** Chooses the instance for a debug session (ADR 0033). */

import {
  describeHostAccess,
  type HostAccess,
  hostAccessOf,
} from '../../../core/access/host-access.ts';
import type { Scope } from '../../../core/access/principal.ts';
import { scopeOfInstance, scopeOfName } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import { instanceView, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { DebugOrder } from './schema.ts';

export interface DebugTarget {
  readonly instance: string;
  readonly child: string;
}

/**
 * Resolves `written` to an instance, trying instance names before service names. `instance/NAME`
 * and `service/NAME` select only that kind. Anything that the user may not reach is treated as
 * nonexistent. Throws a `CodedError`.
 */
export function targetOfUser(
  context: ViewContext,
  written: string,
  isReachable: (scope: Scope) => boolean = () => true,
): DebugTarget {
  const { instances, services } = context.state;
  const [, kind, name = written] = /^(instance|service)\/(.*)$/.exec(written) ?? [];
  const instance = kind === 'service' ? undefined : instances.get(name);
  if (instance && isReachable(scopeOfInstance(name)))
    return choose(context, [instance], `instance ${name}`);
  // In a cluster, each instance of the parent's service is a service with a different key.
  const keys = services.has(name)
    ? [name]
    : [...services.values()].flatMap(({ key, service }) => (service === name ? key : []));
  const named = keys.filter((key) => isReachable(scopeOfName(key)));
  if (kind === 'instance' || named.length === 0)
    throw new CodedError('not_found', `${kind ?? guessKind(name)} ${name}`);
  const candidates = named.flatMap((key) => context.state.instancesOf(key));
  return choose(context, candidates, `service ${name}`);
}

/**
 * Chooses a copy of the parent's instance that the user may enter
 * (host-access/allowed-or-permitted). Throws a `CodedError`.
 */
export function targetOfParent(
  context: ViewContext,
  { hostAccess, instance }: Pick<DebugOrder, 'hostAccess' | 'instance'>,
): DebugTarget {
  const { state } = context;
  const copies = state.instancesOfAssignment(instance);
  const isChecked = (access: HostAccess) =>
    hostAccess?.includes(describeHostAccess(access)) ?? true;
  const allowed = copies.filter((copy) => hostAccessOf(state.specOf(copy)).every(isChecked));
  if (allowed.length === 0 && copies.length > 0)
    throw new CodedError(
      'forbidden',
      `${instance} still runs an earlier version with different host access; wait until it has been updated`,
    );
  return choose(context, allowed, instance);
}

function guessKind(name: string): string {
  return /-\d+$/.test(name) ? 'instance' : 'service';
}

/**
 * Prefers a ready instance but accepts another, because users often want to see why none is ready.
 */
function choose(
  context: ViewContext,
  candidates: readonly InstanceRecord[],
  what: string,
): DebugTarget {
  const views = candidates.map((instance) => instanceView(instance, context));
  const running = views.filter(({ state }) => state === 'RUNNING');
  const chosen = running.find(({ ready }) => ready) ?? running[0];
  if (!chosen?.child) {
    const states = [...new Set(views.map(({ state }) => state))].join(', ') || 'no instances';
    throw new CodedError('conflict', `${what} is not running (${states})`);
  }
  const { id, child } = chosen;
  return { instance: id, child };
}
