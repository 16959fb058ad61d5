/** Describes services in words. Shared by the command line and the dashboard. */

import { idPrefixOf } from '../../core/base/namespaces.ts';
import type { ChildKind } from '../../core/model/messages/membership.ts';
import type { InstanceView, ServiceView, VersionView } from '../../core/model/views/views.ts';

/**
 * Includes instances that no longer exist, because their last events explain why they terminated.
 */
export function isOfService(
  subject: string,
  { assignment, name }: Pick<ServiceView, 'name' | 'assignment'>,
): boolean {
  const instances =
    assignment === undefined ? `instance/${idPrefixOf(name)}-` : `instance/${assignment}.`;
  return (
    subject === `service/${name}` ||
    (subject.startsWith(instances) && /^\d+$/.test(subject.slice(instances.length)))
  );
}

/** Why a drain cannot move this instance of a service off its child, or null if it can. */
export function whyBound(
  { spec }: ServiceView,
  kind: ChildKind,
  { child, isBound }: InstanceView,
): string | null {
  // A per-node or per-site instance is stopped rather than moved.
  if (typeof spec.replicas !== 'number') return null;
  if (spec.volumes.length > 0) return `${child} has its volumes`;
  if (isBound) return `${child} has its data`;
  return spec.placement[kind] === child ? `its service has placement.${kind}: ${child}` : null;
}

export function versionState({ isPresent, outcome }: VersionView): {
  readonly text: string;
  readonly tone: 'good' | 'warn' | 'bad' | null;
} {
  if (outcome === 'failed') return { text: 'failed', tone: 'bad' };
  if (!isPresent) return { text: outcome === 'worked' ? 'worked' : 'incomplete', tone: null };
  return outcome === 'worked'
    ? { text: 'present', tone: 'good' }
    : { text: 'updating', tone: 'warn' };
}

export function formatEndpoint({ address, port }: { address: string; port: number }): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
