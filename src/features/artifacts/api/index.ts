/**
 * Artifacts in the API: the routes for blobs and objects, and the blobs that a request may name.
 */
import type { ApiFeature } from '../../../api/feature.ts';
import type { Clock } from '../../../ports/clock.ts';
import { BlobAccess } from './blob-access.ts';
import { blobRoutes } from './blobs.ts';
import type { ArtifactRouteComponents, BlobService } from './components.ts';
import { instanceObjectRoutes } from './instance-objects.ts';
import { objectRoutes } from './objects.ts';
import { type ObjectReader, readableObjects } from './readable-objects.ts';

interface ArtifactApiComponents {
  readonly clock: Clock;
  readonly blobs: BlobService;
  readonly pace?: ArtifactRouteComponents['pace'];
  /** Returns the objects of all namespaces. */
  readonly objects: () => ObjectReader;
}

export interface ArtifactApi extends ApiFeature {
  readonly access: BlobAccess;
}

export function createArtifactApi(given: ArtifactApiComponents): ArtifactApi {
  const { blobs, clock, objects, pace = (_child, chunks) => chunks } = given;
  const objectsOf: ArtifactRouteComponents['objectsOf'] = (user) =>
    readableObjects(user, objects());
  const access = new BlobAccess({ blobs, clock, objectsOf });
  const components = { access, blobs, objectsOf, pace };
  return {
    access,
    addRoutes(routes, context) {
      objectRoutes(routes, context, components);
      blobRoutes(routes, context, components);
      if (context.admission) instanceObjectRoutes(routes, context.admission, components);
    },
    refuseRequest: (user, request) => access.refuseNamed(user, request),
    requestAccepted: (principal, request) => access.noteNamed(principal, request),
  };
}
