import type { Api, RouteContext } from '../../../api/context.ts';
import { blobRoutes } from './blobs.ts';
import { instanceObjectRoutes } from './instance-objects.ts';
import { objectRoutes } from './objects.ts';

export function addArtifactRoutes(routes: Api, context: RouteContext): void {
  const { admission, blobs } = context;
  objectRoutes(routes, context);
  if (blobs) blobRoutes(routes, context, blobs);
  if (admission && blobs) instanceObjectRoutes(routes, admission, blobs);
}
