/** Waits until instances have stopped, after `delete` or `drain`, and names those that have not. */

import { setTimeout as delay } from 'node:timers/promises';
import { wordForUsers } from '../core/base/site-word.ts';
import { formatChildState, isConnected } from '../core/model/child-state.ts';
import { findFault, ruleOf } from '../core/model/conditions.ts';
import type { ChildKind } from '../core/model/messages/membership.ts';
import type { ChildView, InstanceView, ServiceView } from '../core/model/views/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { followFor } from './api/follow.ts';
import { unlessForbidden } from './api/unless-forbidden.ts';
import { HintedError } from './hinted-error.ts';
import { showProgress, type WaitStatus } from './output/progress.ts';
import { printable, type Shell } from './shell.ts';
import { whyBound } from './texts/services.ts';

const COUNT_INTERVAL_MS = 250;

/** What the watch has shown so far, by name. */
interface Watched {
  readonly service: Map<string, ServiceView>;
  readonly instance: Map<string, InstanceView>;
  readonly child: Map<string, ChildView>;
}

/** A child of the client's orchestrator. */
interface DrainedChild {
  readonly kind: ChildKind;
  readonly name: string;
  readonly isForced?: boolean | undefined;
}

/** A service or an instance that is still there. */
interface Remainder {
  /** A reference such as `instance/web-3`. */
  readonly subject: string;
  readonly reason: string;
  /**
   * What keeps it from going away: nothing (`none`), a temporary obstacle (`now`), or one that
   * waiting will not resolve (`lasting`).
   */
  readonly obstacle: 'none' | 'now' | 'lasting';
}

/**
 * Waits until the deleted services have stopped at every site and node that is online, and names
 * those that are offline. Throws `timed_out` with the instances that are left.
 */
export async function waitUntilDeleted(
  client: ApiClient,
  shell: Shell,
  names: readonly string[],
  timeoutMs: number,
): Promise<void> {
  if (names.length === 0) return;
  const left = await waitForNone(client, shell, timeoutMs, (watched) =>
    names
      // Once the site's own service is gone, its name may refer to a service of the parent.
      .filter((name) => watched.service.get(name)?.owner === 'user')
      .flatMap((name): Remainder[] => {
        const own = [...watched.instance.values()].filter(({ service }) => service === name);
        if (own.length > 0) return own.map((instance) => deleting(instance, watched));
        return [{ subject: `service/${name}`, reason: 'is being deleted', obstacle: 'none' }];
      }),
  );
  if (isStuck(left)) {
    for (const { reason, subject } of left) shell.stdout.write(printable(`${subject} ${reason}\n`));
    return;
  }
  const what = `${names.join(', ')} not deleted after ${timeoutMs / 1000} s`;
  const hint = 'The deletion continues. To return immediately, use --no-wait.';
  throw new HintedError('timed_out', what, detailsOf(left), hint);
}

/**
 * Waits until the drained node or cluster has no instances. If it does not become empty, throws an
 * error that lists those that are left.
 */
export async function waitUntilDrained(
  client: ApiClient,
  shell: Shell,
  drained: DrainedChild,
  timeoutMs: number,
): Promise<void> {
  const { kind, name } = drained;
  const late = AbortSignal.timeout(timeoutMs);
  const visible = await waitForNone(client, shell, timeoutMs, (watched) =>
    [...watched.instance.values()]
      .filter(({ child }) => child === name)
      .map((instance) => leaving(instance, drained, watched)),
  );
  const left = visible.length > 0 ? visible : await waitForHidden(client, { kind, name }, late);
  if (left.length === 0) return;
  const uncordon = `${client.transport.program} ${wordForUsers(kind)} uncordon ${name}`;
  const hint = `The drain continues. To cancel it: ${uncordon}`;
  if (isStuck(left))
    throw new HintedError(
      'conflict',
      `instances cannot leave ${wordForUsers(kind)} ${name}`,
      detailsOf(left),
      hint,
    );
  const what = `${wordForUsers(kind)} ${name} is not empty after ${timeoutMs / 1000} s`;
  throw new HintedError('timed_out', what, detailsOf(left), hint);
}

/**
 * Polls the child's instance count until it reaches zero. This is for roles such as provider, which
 * can see the count but not the instances.
 */
async function waitForHidden(
  client: ApiClient,
  { kind, name }: DrainedChild,
  late: AbortSignal,
): Promise<readonly Remainder[]> {
  for (;;) {
    const { instances } = await client.child(kind, name);
    if (instances === 0) return [];
    if (late.aborted) {
      const reason = `has instances that your role does not show: ${instances}`;
      return [{ subject: `${wordForUsers(kind)}/${name}`, reason, obstacle: 'none' }];
    }
    await delay(COUNT_INTERVAL_MS);
  }
}

/** Prints the instances that a drain cannot move. */
export async function nameBound(
  client: ApiClient,
  shell: Shell,
  { isForced, kind, name }: DrainedChild,
): Promise<void> {
  const [services, instances] = await unlessForbidden(
    Promise.all([client.services(), client.instances()]),
    [[], []],
  );
  for (const instance of instances) {
    const { child, id, service } = instance;
    const view = child === name && services.find((one) => one.name === service);
    const bond = view ? whyBound(view, kind, instance, isForced) : null;
    if (bond !== null) shell.stdout.write(printable(`instance/${id} cannot leave: ${bond}\n`));
  }
}

function leaving(instance: InstanceView, drained: DrainedChild, watched: Watched): Remainder {
  const { id, reason, service, state } = instance;
  if (state === 'STOPPING' || state === 'SCALING') return stopping(instance, watched);
  const subject = `instance/${id}`;
  const view = watched.service.get(service);
  const bond = view ? whyBound(view, drained.kind, instance, drained.isForced) : null;
  if (bond !== null) return { subject, reason: `cannot leave: ${bond}`, obstacle: 'lasting' };
  const successor = [...watched.instance.values()].find(({ replaces }) => replaces === id);
  if (!successor) return { subject, reason: reason || 'waiting for its turn', obstacle: 'none' };
  if (successor.reason === '')
    return { subject, reason: `waiting until ${successor.id} is ready`, obstacle: 'none' };
  const problem = successor.child === null ? 'no other node fits' : `${successor.id} is not ready`;
  return { subject, reason: `${problem}: ${successor.reason}`, obstacle: 'now' };
}

/** A deletion does not wait for an offline site, which may be gone for weeks. */
function deleting(instance: InstanceView, watched: Watched): Remainder {
  const { awaitedChild, id } = instance;
  if (awaitedChild === undefined) return stopping(instance, watched);
  const reason = `will stop when ${awaitedChild} is back online`;
  return { subject: `instance/${id}`, reason, obstacle: 'lasting' };
}

function stopping({ child, id, node }: InstanceView, watched: Watched): Remainder {
  const subject = `instance/${id}`;
  const view = watched.child.get(child ?? '');
  if (view && !isConnected(view))
    return {
      subject,
      reason: `cannot be stopped while ${child} is ${formatChildState(view.state)}`,
      obstacle: 'now',
    };
  const fault = findFault(view?.summary);
  const cause = fault ? `; ${child} reports: ${ruleOf(fault).label}` : '';
  return { subject, reason: `is stopping${node && ` on ${node}`}${cause}`, obstacle: 'none' };
}

/** Resolves to what remains after the timeout, or as soon as waiting no longer helps. */
async function waitForNone(
  client: ApiClient,
  shell: Shell,
  timeoutMs: number,
  remainders: (watched: Watched) => readonly Remainder[],
): Promise<readonly Remainder[]> {
  const watched: Watched = { service: new Map(), instance: new Map(), child: new Map() };
  let left: readonly Remainder[] = [
    { subject: 'orchestrator', reason: 'has not responded yet', obstacle: 'none' },
  ];
  let isSynced = false;
  const progress = showProgress(shell.stderr, () => statusOf(left));
  try {
    for await (const message of followFor(client, Object.keys(watched), timeoutMs)) {
      if (message.kind === 'synced') isSynced = true;
      else if (message.kind !== 'event' && message.kind !== 'resource') {
        const views: Map<string, unknown> = watched[message.kind];
        if (message.view === null) views.delete(message.name);
        else views.set(message.name, message.view);
      }
      if (!isSynced) continue;
      left = remainders(watched);
      if (isStuck(left)) break;
      progress.changed();
    }
    return left;
  } finally {
    progress.end();
  }
}

/**
 * Whether further waiting is pointless, because everything that is left has a lasting obstacle.
 * Also true if nothing is left.
 */
function isStuck(left: readonly Remainder[]): boolean {
  return left.every(({ obstacle }) => obstacle === 'lasting');
}

function statusOf(left: readonly Remainder[]): WaitStatus {
  const lines = left.map((one) => ({ ...one, text: `${one.subject}: ${one.reason}` }));
  const obstacles = lines.filter(({ obstacle }) => obstacle !== 'none');
  const summary = `${left.length} left`;
  return { outline: `${summary}; ${(obstacles[0] ?? lines[0])?.text}`, summary, obstacles };
}

function detailsOf(left: readonly Remainder[]) {
  return left.map(({ subject, reason }) => ({ field: subject, message: reason }));
}
