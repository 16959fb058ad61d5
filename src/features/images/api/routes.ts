/** The routes for images. Their files travel through the routes for blobs. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { type Api, type RouteContext, submit } from '../../../api/context.ts';
import { refusalError } from '../../../api/errors.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { authenticatedPeer } from '../../../api/membership.ts';
import { list, outcomeSchema } from '../../../api/schemas.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { must } from '../../../core/base/assert.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import { secretKind } from '../../../core/kinds/secret/kind.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import { listHostPermissions } from '../../../core/orchestrator/access/host-requests.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import type { BlobAccess } from '../../artifacts/api/blob-access.ts';
import type { BlobService } from '../../artifacts/api/components.ts';
import { listImageFiles } from '../core/contents.ts';
import type { ResolvedImage } from '../core/image-table.ts';
import { mayNameImage } from '../core/pin-specs.ts';
import {
  type DownloadStatus,
  downloadStatusSchema,
  type ImageKey,
  type ImagePull,
  type ImagePush,
  type ImageView,
  imageKeySchema,
  imageNameSchema,
  imagePullSchema,
  imagePushSchema,
  imageViewSchema,
  missingFilesSchema,
  pulledImageSchema,
} from '../core/schema.ts';

/** All methods reject with a `CodedError`. */
export interface ImageBackend {
  /** Writes the digests into a manifest. `pending` will be applied along with it. */
  pinManifest(resource: Resource, pending: readonly ClientRequest[]): Promise<Resource>;
  list(): Promise<readonly ImageView[]>;
  /** The files of the namespace's images, by hash. */
  listFiles(namespace: string): Promise<ReadonlyMap<string, FileBlob>>;
  /** Makes an image of uploaded files. The caller records it. */
  assemble(push: ImagePush): Promise<ResolvedImage>;
  /** Resolves a name in its registry. The caller records the image if it `isNew`. */
  resolve(
    pull: ImagePull,
  ): Promise<{ image: ResolvedImage; isNew: boolean; architectures: string[] }>;
  /** Starts to download an image of this orchestrator, and waits briefly for the outcome. */
  download(key: ImageKey): Promise<DownloadStatus>;
  /** Like `download`, for any image that is assigned to the child. */
  downloadFor(child: string, key: ImageKey): Promise<DownloadStatus>;
}

interface ImageApiComponents {
  readonly access: BlobAccess;
  readonly blobs: Pick<BlobService, 'checkChild' | 'filesOf'>;
  readonly load: () => Promise<ImageBackend>;
}

const tags = ['images'];
const permission = 'services.write';

export function createImageApi(components: ImageApiComponents): ApiFeature {
  return {
    addRoutes(api, context) {
      tableRoutes(api, components);
      pushRoutes(api, components);
      pullRoutes(api, components);
      childRoute(api, context, components);
    },
    expandResource(user, resource, all) {
      if (!mayNameImage(resource.spec)) return null;
      const { permissions } = must(kindNamed(resource.kind), 'the kind of a valid manifest');
      user.require(permissions.write, scopeOfName(resource.metadata.name));
      const secrets = findSecrets(user, [...all, resource]);
      return components.load().then((images) => images.pinManifest(resource, secrets));
    },
  };
}

/** The requests for the Secrets among these manifests and their members. */
function findSecrets(user: UserBackend, resources: readonly Resource[]): ClientRequest[] {
  return resources.flatMap((resource) => {
    const { kind: name, spec } = resource;
    if (name === 'Application') return findSecrets(user, (spec as ApplicationSpec).resources);
    const kind = name === secretKind.kind ? kindNamed(name) : undefined;
    return kind ? user.pendingRequest(kind, resource) : [];
  });
}

function scopeOf({ namespace }: { readonly namespace: string }) {
  return { namespace, level: 0 };
}

function tableRoutes(api: Api, { load }: ImageApiComponents): void {
  api.get(
    '/v1/images',
    {
      schema: {
        operationId: 'listImages',
        summary: 'Lists images, with the sites and nodes that use them',
        tags,
        response: { 200: list(imageViewSchema) },
      },
      config: { permission: 'services.read' },
    },
    async ({ backend }) => ({
      items: backend.filter('services.read', await (await load()).list(), (image) => ({
        namespace: image.namespace,
        level: image.origin === 'parent' ? 1 : 0,
      })),
    }),
  );

  api.delete(
    '/v1/images',
    {
      schema: {
        operationId: 'deleteImage',
        summary: 'Deletes an image that no stored version uses, or one of several tags',
        tags,
        querystring: imageNameSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission, errors: ['not_found', 'conflict'] },
    },
    (request) => submit(request, { type: 'deleteImage', ...request.query }),
  );
}

function pushRoutes(api: Api, { access, load }: ImageApiComponents): void {
  const findMissing = async (user: UserBackend, push: ImagePush) => {
    user.require(permission, scopeOf(push));
    const known = await (await load()).listFiles(push.namespace);
    return push.platforms.flatMap(listImageFiles).filter(({ sha256 }) => !known.has(sha256));
  };

  api.post(
    '/v1/images/missing',
    {
      schema: {
        operationId: 'findMissingImageFiles',
        summary: 'Returns the hashes of the files that a push has to upload',
        tags,
        body: imagePushSchema,
        response: { 200: missingFilesSchema },
      },
      config: { permission },
    },
    async ({ backend, body }) => ({
      missing: (await findMissing(backend, body)).map(({ sha256 }) => sha256),
    }),
  );

  api.post(
    '/v1/images',
    {
      schema: {
        operationId: 'pushImage',
        summary: 'Names an image whose configuration and uncompressed layers have been uploaded',
        tags,
        body: imagePushSchema,
        response: { 200: outcomeSchema },
      },
      config: {
        permission,
        errors: ['artifact_missing', 'image_invalid', 'limit_reached', 'quota_exceeded'],
      },
    },
    async (request) => {
      const { backend, body } = request;
      const uploads = await findMissing(backend, body);
      // A bundle needs such a name, but nothing proves that the files have the registry's digest.
      if (body.name.includes('@')) backend.require('system.write');
      const refusal = await access.refuse(backend, uploads.map(blobOf));
      if (refusal) throw refusalError(refusal);
      const pushedWith = listHostPermissions(backend.principal, scopeOf(body));
      const image = { ...(await (await load()).assemble(body)), pushedWith };
      const { effect } = await submit(request, { type: 'tagImage', image });
      access.releaseUploads(backend.principal, uploads);
      return { effect, name: image.name };
    },
  );
}

function pullRoutes(api: Api, { access, blobs, load }: ImageApiComponents): void {
  api.post(
    '/v1/images/pull',
    {
      schema: {
        operationId: 'pullImage',
        summary: 'Moves a tag to the digest that it has in its registry',
        tags,
        body: imagePullSchema,
        response: { 200: pulledImageSchema },
      },
      config: {
        permission,
        errors: [
          'image_invalid',
          'image_not_found',
          'image_refused',
          'image_unavailable',
          'image_unsigned',
        ],
      },
    },
    async (request) => {
      request.backend.require(permission, scopeOf(request.body));
      const { architectures, image, isNew } = await (await load()).resolve(request.body);
      if (isNew) await submit(request, { type: 'tagImage', image });
      return { digest: image.digest, architectures };
    },
  );

  api.post(
    '/v1/images/download',
    {
      schema: {
        operationId: 'downloadImage',
        summary: 'Makes the orchestrator download an image, and returns its progress or its files',
        description:
          'Waits for up to three seconds. Afterwards, the user may read the files as blobs.',
        tags,
        body: imageKeySchema,
        response: { 200: downloadStatusSchema },
      },
      config: { permission, isFrequent: true },
    },
    async ({ backend, body }) => {
      backend.require(permission, scopeOf(body));
      const status = await (await load()).download(body);
      if (status.state === 'stored')
        for (const { sha256 } of [status.contents, ...(await blobs.filesOf(status.contents))])
          access.allow(backend.principal, sha256);
      return status;
    },
  );
}

function childRoute(api: Api, { admission }: RouteContext, { blobs, load }: ImageApiComponents) {
  if (!admission) return;
  api.post(
    '/v1/children/images',
    {
      onRequest: async (request) => blobs.checkChild(authenticatedPeer(request, admission)),
      schema: {
        operationId: 'downloadImageAsChild',
        summary: 'Returns the files of an image to a node or a cluster whose workloads need it',
        tags,
        body: imageKeySchema,
        response: { 200: downloadStatusSchema },
      },
      config: { access: 'certificate', errors: ['certificate_refused', 'not_a_member'] },
    },
    async (request) =>
      (await load()).downloadFor(authenticatedPeer(request, admission).name, request.body),
  );
}
