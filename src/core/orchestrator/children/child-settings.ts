/**
 * The settings that a child needs besides its assignments, and has not yet been sent in this
 * session.
 */
import type { LabelChanges } from '../../model/labels.ts';
import type { FeatureFields } from '../../model/messages/feature-fields.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ChildState } from '../state/records.ts';
import { imageRetentionOf } from './cleanup.ts';
import type { ChildSettingsUpdate } from './desired.ts';
import type { ObservedChild } from './observed-child.ts';

/**
 * Marks the returned settings as sent. `orchestrators` holds the addresses of the replicas, or null
 * if the child already has them. `ofFeatures` is null if features have nothing to add.
 */
export function settingsUpdateFor(
  context: OrchestratorContext,
  member: ChildState,
  link: ObservedChild,
  orchestrators: readonly string[] | null,
  ofFeatures: FeatureFields<'desired'> | null,
): ChildSettingsUpdate | null {
  const labels = newLabels(context, member, link);
  const imageRetentionMs = newImageRetention(context, link);
  const isNothingNew = labels === null && ofFeatures === null && imageRetentionMs === undefined;
  if (!orchestrators && isNothingNew) return null;
  if (imageRetentionMs !== undefined) link.sentImageRetentionMs = imageRetentionMs;
  return {
    ...(orchestrators?.length ? { orchestrators: [...orchestrators] } : {}),
    ...(labels ? { labels } : {}),
    ...ofFeatures,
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
