/**
 * Chooses the instance for a debug session (ADR 0043).
 *
 *  - debug/no-arbitrary-site: A session never goes to an arbitrary site of a `per-site` or
 *    `per-node` service, because each site has its own data. Offline sites count too, so that the
 *    same command does not start to work during an outage.
 */

import type { Scope } from '../../../core/access/principal.ts';
import { scopeOfInstance, scopeOfName } from '../../../core/access/scopes.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { InstanceState } from '../../../core/model/instance-state.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { InstanceView } from '../../../core/model/views/views.ts';
import { refuseEntry } from '../../../core/orchestrator/access/host-requests.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { instanceView, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { DebugOrder } from './schema.ts';

/** An error lists at most this many sites. */
const SITES_LISTED = 20;

export interface DebugTarget {
  readonly instance: string;
  readonly child: string;
  /** The path to the child, as in `DebugOrder`. */
  readonly path: string;
}

/** The instances that a name stands for. */
export interface DebugCandidates {
  /** The name in errors, such as `service web`. */
  readonly what: string;
  readonly scope: Scope;
  readonly instances: readonly InstanceRecord[];
}

/**
 * Resolves `written` to instances, trying instance names before service names. `instance/NAME` and
 * `service/NAME` select only that kind. Anything that the user may not reach is treated as
 * nonexistent. Throws a `CodedError`.
 */
export function findForUser(
  state: OrchestratorState,
  written: string,
  isReachable: (scope: Scope) => boolean,
): DebugCandidates {
  const [, kind, name = written] = /^(instance|service)\/(.*)$/.exec(written) ?? [];
  const instance = kind === 'service' ? undefined : state.instances.get(name);
  if (instance && isReachable(scopeOfInstance(name)))
    return { what: `instance ${name}`, scope: scopeOfInstance(name), instances: [instance] };
  const ofParent = state.servicesOfParent(name).map(({ key }) => key);
  const keys = (state.services.has(name) ? [name] : ofParent)
    .filter((key) => isReachable(scopeOfName(key)))
    .sort((a, b) => scopeOfName(a).level - scopeOfName(b).level);
  if (kind === 'instance' || keys[0] === undefined)
    throw new CodedError('not_found', `${kind ?? guessKind(name)} ${name}`);
  const scope = scopeOfName(keys[0]);
  const nearest = keys.filter((key) => scopeOfName(key).level === scope.level);
  const instances = nearest.flatMap((key) => state.instancesOf(key));
  return { what: `service ${name}`, scope, instances };
}

/** Finds the copies of the parent's instance. */
export function findForParent(
  state: OrchestratorState,
  id: string,
): Omit<DebugCandidates, 'scope'> {
  return { what: id, instances: state.instancesOfAssignment(id) };
}

/**
 * Chooses one of the candidates that the user may enter (host-access/allowed-or-permitted). Prefers
 * a ready instance but accepts another, because users often want to see why none is ready. With
 * `soleNode`, there are no reports, and only that node is reachable. Throws a `CodedError`.
 */
export function chooseTarget(
  context: ViewContext,
  { instances: all, what }: Omit<DebugCandidates, 'scope'>,
  order: DebugOrder,
  soleNode?: string,
): DebugTarget {
  const { observations, state } = context;
  const pathTo = (child: string) => (order.path ? `${order.path}/${child}` : child);
  const [next] = order.site === undefined ? [] : splitSitePath(order.site);
  const instances = all.filter(
    ({ child }) => next === undefined || next === (isCluster(state, child) ? child : ''),
  );
  checkOneSite(state, instances, what, pathTo, order.action.type === 'exec');
  const views = instances.map((instance) => instanceView(instance, context));
  // Files can also be copied while the service is stopped, which is how a database is restored.
  const isCopy = order.action.type === 'upload' || order.action.type === 'download';
  // A program that has never been ready is STARTING. Only its node knows whether it already runs.
  const isUsable = (state: InstanceState) =>
    state === 'RUNNING' || state === 'STARTING' || (isCopy && state === 'STOPPED');
  const rankOf = ({ ready, state }: InstanceView) => (ready ? 0 : state === 'STARTING' ? 2 : 1);
  const running = views
    // A cluster reports the worst state of its copies, so let it decide whether one of them runs.
    .filter(({ child, copies, state }) => child !== null && (isUsable(state) || copies))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const online = soleNode
    ? instances.filter(
        ({ child, isStaging, leaving }) => child === soleNode && !isStaging && !leaving,
      )
    : running.filter(({ child }) => observations.hasSession(child ?? ''));
  const refusals = online.map(({ child, id }) =>
    // Port forwarding grants no more than a normal connection to the program. A cluster may run
    // another version than this orchestrator wants, so the cluster does the check.
    order.action.type === 'forward' || isCluster(state, child)
      ? null
      : refuseEntry(state, { name: order.actor, permitted: order.hostPermissions ?? [] }, id),
  );
  const chosen = online[refusals.indexOf(null)];
  if (chosen?.child)
    return { instance: chosen.id, child: chosen.child, path: pathTo(chosen.child) };
  const [refusal] = refusals;
  if (refusal) throw new CodedError(refusal.code, refusal.what, refusal.details);
  if (soleNode) throw new CodedError('no_quorum', `this replica reaches only ${soleNode}`);
  const children = views.flatMap(({ child }) => child ?? []);
  if (children[0] !== undefined && !children.some((child) => observations.hasSession(child)))
    throw new CodedError('unavailable', `${what} is on ${pathTo(children[0])}, which is offline`);
  const states = [...new Set(views.map((view) => view.state))].join(', ') || 'no instances';
  throw new CodedError('conflict', `${what} is not running (${states})`);
}

/** The target of a shell, which must be one of this orchestrator's own nodes. */
export function findNodeTarget(
  { observations, state }: ViewContext,
  name: string,
  soleNode?: string,
): DebugTarget {
  if (isCluster(state, name))
    throw new CodedError('conflict', `${name} is a site; name one of its nodes as ${name}/NODE`);
  if (!state.children.has(name)) throw new CodedError('not_found', `node ${name}`);
  if (soleNode && name !== soleNode)
    throw new CodedError('no_quorum', `this replica reaches only ${soleNode}`);
  if (!soleNode && !observations.hasSession(name))
    throw new CodedError('unavailable', `${name} is offline`);
  return { instance: name, child: name, path: name };
}

/**
 * Throws unless the candidates are interchangeable, or all at one site (debug/no-arbitrary-site).
 */
function checkOneSite(
  state: OrchestratorState,
  instances: readonly InstanceRecord[],
  what: string,
  pathTo: (child: string) => string,
  isCommand: boolean,
): void {
  const placed = instances.filter(
    (one) => one.child !== null && one.leaving === null && isForEachPlace(state.specOf(one)),
  );
  const clusters = new Set(placed.flatMap(({ child }) => (isCluster(state, child) && child) || []));
  const local = placed.find(({ child }) => !isCluster(state, child));
  if (clusters.size + (local ? 1 : 0) <= 1) return;
  const listed = [...clusters].sort().slice(0, SITES_LISTED).map(pathTo);
  if (clusters.size > listed.length) listed.push(`and ${clusters.size - listed.length} more`);
  const orLocal = local ? `; or name the instance ${local.id} on ${pathTo(local.child ?? '')}` : '';
  const orAll = isCommand ? '; or run it at each with --all-sites' : '';
  const choice = `choose one with --site: ${listed.join(', ')}${orLocal}${orAll}`;
  throw new CodedError('conflict', `${what} runs at several sites; ${choice}`);
}

function isCluster(state: OrchestratorState, child: string | null): boolean {
  return state.children.get(child ?? '')?.record.kind === 'cluster';
}

function guessKind(name: string): string {
  return /-\d+$/.test(name) ? 'instance' : 'service';
}
