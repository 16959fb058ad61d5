/** What a child has to know beside its assignments, and has not been sent in this session. */

import type { Formation } from '../../../features/micro-clouds/core/formation.ts';
import {
  formationFor,
  formationVersion,
} from '../../../features/micro-clouds/core/orchestrator/child-formations.ts';
import { hasFeature } from '../../model/features.ts';
import type { LabelChanges } from '../../model/labels.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ChildState } from '../state/records.ts';
import { imageRetentionOf } from './cleanup.ts';
import type { ChildNews } from './desired.ts';
import type { ObservedChild } from './observed-child.ts';

/**
 * The result counts as sent. `orchestrators`: the addresses of the replicas, or null if the child
 * has them already.
 */
export function newsFor(
  context: OrchestratorContext,
  member: ChildState,
  link: ObservedChild,
  orchestrators: readonly string[] | null,
): ChildNews | null {
  const labels = newLabels(context, member, link);
  const formation = newFormationFor(context, member, link);
  const gossip = context.gossip.newSettingsFor(member.record.name, link);
  const imageRetentionMs = newImageRetention(context, link);
  const isNothingNew =
    labels === null && formation === null && gossip === null && imageRetentionMs === undefined;
  if (!orchestrators && isNothingNew) return null;
  if (gossip) link.sentGossip = gossip;
  if (imageRetentionMs !== undefined) link.sentImageRetentionMs = imageRetentionMs;
  return {
    ...(orchestrators && takesParts(context, member, link) ? { takesParts: true } : {}),
    ...(orchestrators?.length ? { orchestrators: [...orchestrators] } : {}),
    ...(labels ? { labels } : {}),
    ...(formation ? { formation } : {}),
    ...(gossip ? { gossip } : {}),
    ...(imageRetentionMs === undefined ? {} : { imageRetentionMs }),
  };
}

/** C6: the next hello may go to another replica. An older one takes a part for the whole. */
function takesParts(context: OrchestratorContext, { record }: ChildState, link: ObservedChild) {
  return (
    record.kind === 'cluster' && hasFeature(link.software, 'scale') && context.features.has('scale')
  );
}

/** Undefined if the child knows it, or cannot use it. */
export function newImageRetention(
  context: OrchestratorContext,
  link: ObservedChild,
): number | null | undefined {
  const retentionMs = imageRetentionOf(context.state);
  const isKnown = link.sentImageRetentionMs === retentionMs;
  return isKnown || !hasFeature(link.software, 'pool') ? undefined : retentionMs;
}

/** Null if the child knows its labels, or cannot use them. */
function newLabels(
  context: OrchestratorContext,
  { labels, record }: ChildState,
  link: ObservedChild,
): LabelChanges | null {
  if (link.sentLabels === labels || record.kind !== 'node') return null;
  if (!hasFeature(link.software, 'pool')) return null;
  link.sentLabels = labels;
  // It may have refused a service because of a missing label.
  context.observations.roomChanged(record.name, context.nowMs);
  return labels ?? {};
}

/** Null if the child knows it already. */
function newFormationFor(
  context: OrchestratorContext,
  member: ChildState,
  link: ObservedChild,
): Formation | null {
  const formation = formationFor(context, member);
  // All nodes of a formed cluster understand it, or they would not be there.
  const isUnderstood = member.record.kind === 'cluster' || hasFeature(link.software, 'pool');
  if (formation === null || !isUnderstood) return null;
  const version = formationVersion(formation);
  if (version === link.sentFormation) return null;
  link.sentFormation = version;
  return formation;
}
