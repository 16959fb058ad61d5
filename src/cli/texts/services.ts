/** Describes services in words. Shared by the command line and the dashboard. */

import { levelOf } from '../../core/base/ids.ts';
import { idPrefixOf } from '../../core/base/namespaces.ts';
import { parentKey, splitServiceKey } from '../../core/base/parent-key.ts';
import { wordForUsers } from '../../core/base/site-word.ts';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import type { OpenPort } from '../../core/model/spec/publish.ts';
import type { HistoryRow } from '../../core/model/views/history-row.ts';
import type { InstanceView, ServiceView } from '../../core/model/views/views.ts';

/**
 * Whether an event's subject is the service or one of its instances. Instances that no longer exist
 * are included, because their last events explain why they terminated.
 */
export function isOfService(
  subject: string,
  { level = 0, name: shown }: Pick<ServiceView, 'level' | 'name'>,
): boolean {
  const { name } = splitServiceKey(shown);
  const instances = `instance/${idPrefixOf(name)}-`;
  const numbers = subject.startsWith(instances) ? subject.slice(instances.length) : '';
  return subject === `service/${shown}` || (/^[\d.]+$/.test(numbers) && levelOf(numbers) === level);
}

/** Returns the key under which the orchestrator stores the service, as in decision records. */
export function keyOfService({ level, name }: Pick<ServiceView, 'level' | 'name'>): string {
  return level === undefined ? name : parentKey(splitServiceKey(name).name, level);
}

/**
 * Explains why a drain cannot move this instance off its node or cluster. Returns null if it can.
 */
export function whyBound(
  { spec }: ServiceView,
  kind: ChildKind,
  { child, isBound }: InstanceView,
  isForced = false,
): string | null {
  // A per-node instance is stopped rather than moved, as is a per-site one that loses its site.
  const mayStop = spec.replicas === 'per-node' || kind === 'cluster' || isForced;
  if (typeof spec.replicas !== 'number' && mayStop) return null;
  const remedy = kind === 'node' ? '; add --move-volumes' : '';
  if (spec.volumes.length > 0) return `${child} has its volumes${remedy}`;
  if (isBound) return `${child} has its data${remedy}`;
  return spec.placement[kind] === child
    ? `its service has placement.${wordForUsers(kind)}: ${child}`
    : null;
}

/**
 * Splits the path of an instance's node. `site` is empty on the orchestrator's own nodes, and
 * `node` is empty until a site has reported a single node.
 */
export function locateInstance({ child, node }: Pick<InstanceView, 'child' | 'node'>): {
  readonly site: string;
  readonly node: string;
} {
  if (node === '') return { site: child ?? '', node };
  const slash = node.lastIndexOf('/');
  return { site: node.slice(0, Math.max(slash, 0)), node: node.slice(slash + 1) };
}

/** The state of a row in a history. `isPresent` marks the last one. */
export function versionState({
  cause,
  isPresent,
  isRejected,
  outcome,
}: HistoryRow & { readonly isPresent?: boolean }): {
  readonly text: string;
  readonly tone: 'good' | 'warn' | 'bad' | null;
} {
  if (outcome === 'failed') return { text: 'failed', tone: 'bad' };
  if (isPresent)
    return outcome === 'worked'
      ? { text: 'current', tone: 'good' }
      : { text: 'updating', tone: 'warn' };
  if (isRejected && cause === 'apply') return { text: 'rejected', tone: null };
  if (outcome === 'worked') return { text: 'worked', tone: null };
  return { text: cause === 'apply' ? 'incomplete' : 'superseded', tone: null };
}

/** How a row of a history came about, such as `rollback to version 2`. */
export function describeCause({ cause, sameAs, setting }: HistoryRow): string {
  if (cause === 'apply') return 'applied';
  if (cause === 'restart') return 'restarted';
  if (cause === 'settings') return `changed ${setting}`;
  return `${cause === 'failure' ? 'automatic ' : ''}rollback to version ${sameAs}`;
}

export function formatEndpoint({ address, port }: { address: string; port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

/** The URL of a route, or undefined for a TCP port. */
export function formatRoute({ host, path, port }: OpenPort): string | undefined {
  return path && `https://${host}${port === 443 ? '' : `:${port}`}${path}`;
}
