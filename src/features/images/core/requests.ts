/** The requests that change the table of images. */

import { listNames } from '../../../core/base/list-names.ts';
import { ok } from '../../../core/base/result.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { checkGrowth } from '../../../core/quotas/check-growth.ts';
import { type DownloadedImage, DownloadedImages, withDownloaded } from './downloaded-images.ts';
import {
  bytesOfPlatforms,
  formatImageId,
  type ImageId,
  type ImagePlatform,
  ImageTable,
  type ResolvedImage,
} from './image-table.ts';
import { findImageUsers, findUsedDownloads } from './image-uses.ts';
import { imageLimits } from './limits.ts';
import { normaliseImage, repositoryOf, shortenDigest } from './names.ts';

export type ImageTableRequest =
  /** Adds the image if it is new, and moves its name to it. */
  | { readonly type: 'tagImage'; readonly image: ResolvedImage }
  /** Records that the leader has downloaded one platform from the registry. */
  | ({ readonly type: 'storeImagePlatform'; readonly platform: ImagePlatform } & ImageId)
  | { readonly type: 'noteDownloadedImage'; readonly entry: DownloadedImage }
  | { readonly type: 'removeUnusedImages' }
  /** `name` is a tag, or a digest in its full or short form. */
  | { readonly type: 'deleteImage'; readonly namespace: string; readonly name: string };

/** Returns a refusal if these platforms do not fit the disk quota of the namespace. */
export function refuseImageGrowth(
  state: OrchestratorState,
  namespace: string,
  added: readonly Pick<ImagePlatform, 'sizes'>[],
): RequestRefusal | null {
  return checkGrowth(state, namespace, () => {
    const stored = state.part(ImageTable).platformsIn(namespace);
    return { ...NO_USE, disk: bytesOfPlatforms([...stored, ...added]) - bytesOfPlatforms(stored) };
  });
}

const tagImage: RequestHandler<'tagImage'> = (state, { image }, _changes, atMs) => {
  const { digest, name, namespace } = image;
  const table = state.part(ImageTable);
  if (!table.get(image) && table.all(namespace).length >= imageLimits.images)
    return refuseRequest(
      'limit_reached',
      `a namespace can have at most ${imageLimits.images} images`,
    );
  const former = table.findTagged(namespace, name);
  if (former) table.put({ ...former, tags: former.tags.filter((tag) => tag !== name) });
  const { platforms = image.platforms, tags = [] } = table.get(image) ?? {};
  table.delete(image); // moves it to the end
  table.put({
    ...image,
    platforms,
    tags: [...tags, name].slice(-imageLimits.imageTags),
    updatedAtMs: atMs,
  });
  if (!former) return ok({ effect: 'created', name });
  return ok({ effect: former.digest === digest ? 'unchanged' : 'changed', name });
};

/** The latest pushed images are kept even if nothing uses them, because no registry has a copy. */
export function findUnusedImages(state: OrchestratorState, nowMs: number): ImageId[] {
  const users = findImageUsers(state);
  const counts = new Map<string, number>();
  const newestFirst = state.part(ImageTable).all().reverse();
  return newestFirst.filter((image) => {
    if (users.has(formatImageId(image))) return false;
    const repository = `${image.namespace} ${repositoryOf(image.name)}`;
    const count = counts.get(repository) ?? 0;
    if (image.pushedWith && image.tags.length > 0 && count < imageLimits.unusedPushedImages) {
      counts.set(repository, count + 1);
      return false;
    }
    return nowMs - image.updatedAtMs >= imageLimits.imageKeptMs;
  });
}

const deleteImage: RequestHandler<'deleteImage'> = (state, { name, namespace }) => {
  const table = state.part(ImageTable);
  const tag = normaliseImage(name);
  const image =
    table.findTagged(namespace, tag) ??
    table.all(namespace).find(({ digest }) => [digest, shortenDigest(digest)].includes(name));
  if (!image) return refuseRequest('not_found', `image ${name}`);
  const users = findImageUsers(state).get(formatImageId(image));
  if (image.tags.includes(tag) && image.tags.length > 1)
    table.put({ ...image, tags: image.tags.filter((one) => one !== tag) });
  else if (users)
    return refuseRequest(
      'conflict',
      `image ${name} is needed to run or roll back ${listNames([...users])}`,
    );
  else table.delete(image);
  return ok({ effect: 'deleted', name });
};

const OF_LEADER = {
  since: 1,
  needs: needsSystemWrite,
  audit: notAudited,
  quota: null,
  createsIn: null,
};

export const IMAGE_REQUESTS: RequestDefinitions<ImageTableRequest> = {
  tagImage: {
    since: 1,
    needs: ({ image: { namespace } }) => [['services.write', { namespace, level: 0 }]],
    audit: ({ image: { digest, name, namespace, pushedWith } }) => ({
      action: pushedWith ? 'push' : 'pull',
      subject: `namespace/${namespace}`,
      details: { image: name, digest },
    }),
    quota: (state, { image }) => refuseImageGrowth(state, image.namespace, image.platforms),
    createsIn: ({ image }) => [image.namespace],
    apply: tagImage,
  },
  storeImagePlatform: {
    ...OF_LEADER,
    quota: (state, { namespace, platform }) => refuseImageGrowth(state, namespace, [platform]),
    apply(state, { platform, ...id }) {
      const image = state.part(ImageTable).get(id);
      if (!image) return refuseRequest('not_found', `image ${id.digest}`);
      const platforms = image.platforms.map((one) =>
        one.architecture === platform.architecture ? platform : one,
      );
      state.part(ImageTable).put({ ...image, platforms });
      return ok({ effect: 'changed', name: image.name });
    },
  },
  noteDownloadedImage: {
    ...OF_LEADER,
    apply(state, { entry }) {
      const images = state.part(DownloadedImages);
      images.entries = withDownloaded(images.entries, entry, findUsedDownloads(state));
      return ok({ effect: 'changed', name: entry.name });
    },
  },
  removeUnusedImages: {
    ...OF_LEADER,
    apply(state, _request, _changes, atMs) {
      for (const image of findUnusedImages(state, atMs)) state.part(ImageTable).delete(image);
      return ok({ effect: 'deleted', name: 'images' });
    },
  },
  deleteImage: {
    since: 1,
    needs: ({ namespace }) => [['services.write', { namespace, level: 0 }]],
    audit: ({ name, namespace }) => ({
      action: 'delete-image',
      subject: `namespace/${namespace}`,
      details: { image: name },
    }),
    quota: null,
    createsIn: null,
    apply: deleteImage,
  },
};
