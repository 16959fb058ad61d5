/** Images on a replica. The service is loaded for the first container. */

import { ok, refused } from '../../../core/base/result.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { ReplicaFeature, ReplicaHooks } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createImageApi } from '../api/routes.ts';
import { DownloadedImages, isSameImage } from '../core/downloaded-images.ts';
import { ImageTable } from '../core/image-table.ts';
import { findAssignedImages, findUsedDownloads } from '../core/image-uses.ts';
import { mayNameImage } from '../core/pin-specs.ts';
import type { ImageService } from './image-service.ts';

interface ImageHooks extends ReplicaHooks {
  readonly prepareRequest: NonNullable<ReplicaHooks['prepareRequest']>;
  readonly measure: ImageService['measure'];
}

export const imagesOnReplica: ReplicaFeature<ImageHooks> = {
  create(components, { machine }) {
    const { core, events, features } = components;
    const { api, service: blobs } = features.get(artifactsOnReplica);
    const table = () => core.state.part(ImageTable);
    const downloads = () => core.state.part(DownloadedImages).entries;
    blobs.retain(() =>
      [...table().platformsIn(), ...findUsedDownloads(core.state)].flatMap(contentsIn),
    );
    blobs.childReads.allowAssigned((child) =>
      findAssignedImages(core.state, child).flatMap((image) =>
        image.isOwn
          ? (table().get(image)?.platforms ?? []).flatMap(contentsIn)
          : downloads()
              .filter((one) => isSameImage(one, image))
              .flatMap(contentsIn),
      ),
    );
    const stopping = new AbortController();
    let service: Promise<ImageService> | undefined;
    const load = () => {
      const all = { ...components, blobs, stopped: stopping.signal };
      service ??= import('./image-service.ts').then(
        ({ ImageService }) => new ImageService(all, machine.directory),
      );
      return service;
    };
    let seen: readonly unknown[] = [];
    const follow = () => {
      const [before, now] = [seen, [table(), table().revision, downloads(), core.leads]];
      seen = now;
      if (table().revision + downloads().length > 0 && now.some((one, at) => one !== before[at]))
        void load().then(({ upkeep }) => upkeep.checkSoon());
    };
    return {
      start() {
        events.on('stateChanged', follow);
        events.on('groupChanged', follow);
        follow();
      },
      api: createImageApi({ access: api.access, blobs, load }),
      measure: async (...query) => (await load()).measure(...query),
      async prepareRequest(request, context = { state: core.state, isDryRun: false }) {
        try {
          return ok(
            hasImages(request) ? await (await load()).pinner.prepare(request, context) : request,
          );
        } catch (error) {
          if (!(error instanceof CodedError)) throw error;
          const { code, details, message } = error;
          return refused({ code, what: withoutTitle(code, message), details });
        }
      },
      stop: () => stopping.abort(),
    };
  },
};

function hasImages(request: ClientRequest): boolean {
  if (request.type === 'submitRuns')
    return request.works.some(({ program }) => mayNameImage(program));
  return request.type === 'storeSitePatches' || ('spec' in request && mayNameImage(request.spec));
}

function contentsIn({ contents }: { readonly contents?: BlobReference | undefined }) {
  return contents ?? [];
}
