/** Images on a replica. The service is loaded for the first container. */
import { ok, refused } from '../../../core/base/result.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { ReplicaFeature, ReplicaHooks } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createImageApi } from '../api/routes.ts';
import { formatImageId, ImageTable } from '../core/image-table.ts';
import { findAssignedImages, findImageUsers } from '../core/image-uses.ts';
import { mayNameImage } from '../core/pin-specs.ts';
import { ImageIndex } from './image-index.ts';
import type { ImageService } from './image-service.ts';

type ImageHooks = ReplicaHooks & Required<Pick<ReplicaHooks, 'prepareRequest'>>;

export const imagesOnReplica: ReplicaFeature<ImageHooks> = {
  create(components, { machine }) {
    const { core, features } = components;
    const { api, service: blobs } = features.get(artifactsOnReplica);
    const index = new ImageIndex(machine.directory, 'replica');
    index.retain(() => {
      const users = findImageUsers(core.state);
      return (image) => users.has(formatImageId(image));
    });
    blobs.retain(() => index.used.map(({ contents }) => contents));
    blobs.childReads.allowAssigned((child) =>
      findAssignedImages(core.state, child).flatMap((image) => {
        const own = core.state.part(ImageTable).get(image)?.platforms ?? [];
        return (image.isOwn ? own : index.find(image)).flatMap(({ contents }) => contents ?? []);
      }),
    );
    const stopping = new AbortController();
    let service: Promise<ImageService> | undefined;
    const load = () => {
      const all = { ...components, blobs, index, stopped: stopping.signal };
      service ??= import('./image-service.ts').then(
        ({ ImageService }) => new ImageService(all, machine.directory),
      );
      return service;
    };
    return {
      api: createImageApi({ access: api.access, blobs, load }),
      async prepareRequest(request) {
        try {
          return ok(hasImages(request) ? await (await load()).pinner.prepare(request) : request);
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
