/** What `tendril image list` and the dashboard show. */

import type { SummaryGroup } from '../../../core/model/messages/summary.ts';
import { childView, stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { reportedRollback } from '../../../services/rollouts/core/failures.ts';
import { pathOfChild, specForChild } from '../../../services/values/core/child-specs.ts';
import { bytesOfPlatforms, formatImageId, ImageTable } from './image-table.ts';
import { findImageUsers, imagesOf } from './image-uses.ts';
import type { ImageView } from './schema.ts';

export type StoredParentImage = Pick<ImageView, 'digest' | 'name' | 'namespace' | 'stored'>;

/** `downloaded` are the images that this replica has from its parent. */
export function listImages(
  context: ViewContext,
  downloaded: readonly StoredParentImage[],
): ImageView[] {
  const table = context.state.part(ImageTable);
  const users = findImageUsers(context.state);
  const places = findPlaces(context);
  const own = table
    .all()
    .map(({ digest, name, namespace, platforms, pushedWith, signedBy, tags }) => ({
      namespace,
      name,
      digest,
      tags: [...tags],
      origin: pushedWith ? ('pushed' as const) : ('registry' as const),
      isSigned: signedBy.length > 0,
      stored: platforms
        .filter(({ contents }) => contents)
        .map((one) => ({ architecture: one.architecture, bytes: bytesOfPlatforms([one]) })),
    }));
  const inherited = downloaded
    .filter((image) => !table.get(image) && users.has(formatImageId(image)))
    .map((image) => ({ ...image, tags: [], origin: 'parent' as const, isSigned: false }));
  return [...inherited, ...own].reverse().map((image) => ({
    ...image,
    usedBy: [...(users.get(formatImageId(image)) ?? [])],
    places: [...(places.get(formatImageId(image))?.values() ?? [])],
  }));
}

function findPlaces(context: ViewContext) {
  const { state } = context;
  const places = new Map<string, Map<string, ImageView['places'][number]>>();
  for (const instance of state.instances.values()) {
    const { child: name } = instance;
    if (name === null) continue;
    const spec = specForChild(state.specOf(instance), pathOfChild(state, name));
    for (const id of imagesOf(spec).map(formatImageId)) {
      const known = places.get(id) ?? new Map();
      if (known.get(name)?.state === 'RUNNING') continue;
      const rollback = reportedRollback(context, instance);
      const status = rollback
        ? { state: 'FAILED', reason: `rolled back: ${rollback.reason}` }
        : stateOf(instance, context);
      places.set(id, known.set(name, { name, state: status.state, reason: status.reason }));
    }
  }
  return places;
}

/** The groups of nodes below this orchestrator that can run containers. */
export function listContainerNodes(context: ViewContext): SummaryGroup[] {
  const groups = [...context.state.children.keys()].flatMap((name) => {
    const { summary } = childView(name, context);
    return [...(summary?.groups ?? []), ...(summary?.unavailable?.groups ?? [])];
  });
  return groups.filter(({ runtimes }) => runtimes.includes('container'));
}
