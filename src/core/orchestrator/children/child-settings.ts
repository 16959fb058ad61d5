/**
 * The settings that a child needs besides its assignments, and has not yet been sent in this
 * session.
 */
import type { Formation } from '../../../features/micro-clouds/core/formation.ts';
import {
  formationFor,
  formationVersion,
} from '../../../features/micro-clouds/core/orchestrator/child-formations.ts';
import type { LabelChanges } from '../../model/labels.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ChildState } from '../state/records.ts';
import { imageRetentionOf } from './cleanup.ts';
import type { ChildNews } from './desired.ts';
import type { ObservedChild } from './observed-child.ts';

/**
 * Marks the returned settings as sent. `orchestrators` holds the addresses of the replicas, or null
 * if the child already has them.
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
    ...(orchestrators?.length ? { orchestrators: [...orchestrators] } : {}),
    ...(labels ? { labels } : {}),
    ...(formation ? { formation } : {}),
    ...(gossip ? { gossip } : {}),
    ...(imageRetentionMs === undefined ? {} : { imageRetentionMs }),
  };
}

/** Undefined if the child already has the current retention. */
export function newImageRetention(
  context: OrchestratorContext,
  link: ObservedChild,
): number | null | undefined {
  const retentionMs = imageRetentionOf(context.state);
  const isKnown = link.sentImageRetentionMs === retentionMs;
  return isKnown ? undefined : retentionMs;
}

/** Null if the child knows its labels, or is a cluster. */
function newLabels(
  context: OrchestratorContext,
  { labels, record }: ChildState,
  link: ObservedChild,
): LabelChanges | null {
  if (link.sentLabels === labels || record.kind !== 'node') return null;
  link.sentLabels = labels;
  // The node may have refused a service because of a missing label.
  context.observations.capacityChanged(record.name, context.nowMs);
  return labels ?? {};
}

/** Null if the child already has the current formation. */
function newFormationFor(
  context: OrchestratorContext,
  member: ChildState,
  link: ObservedChild,
): Formation | null {
  const formation = formationFor(context, member);
  if (formation === null) return null;
  const version = formationVersion(formation);
  if (version === link.sentFormation) return null;
  link.sentFormation = version;
  return formation;
}
