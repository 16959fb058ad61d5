/** The routes for the install script and its packages (ADR 0015). */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import * as z from 'zod/mini';
import { bearerToken } from '../../../api/access/authentication.ts';
import { type Api, callSignal, type RouteContext, submit } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { outcomeSchema } from '../../../api/schemas.ts';
import { sendStream } from '../../../api/streams.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import type { BlobService } from '../../artifacts/api/components.ts';
import { blobParamsSchema, blobQuerySchema } from '../../artifacts/api/schemas.ts';
import { type InstallPackage, installerSchema, installPackageSchema } from '../core/schema.ts';
import { formatInstallScript } from '../core/script.ts';

const tags = ['joining'];
const PACKAGE_TYPE = 'application/octet-stream';

interface InstallComponents {
  readonly blobs: Pick<BlobService, 'read'>;
  readonly packages: () => readonly InstallPackage[];
  /** Throws a CodedError unless a machine could join with the token. */
  readonly checkJoinToken: (text: string, address: string) => void;
}

export function createInstallApi(components: InstallComponents): ApiFeature {
  return {
    addRoutes(api, context) {
      const { admission } = context;
      if (!admission) return;
      const script = () => formatInstallScript(admission.caPem, components.packages());
      userRoutes(api, context, components, script);
      machineRoutes(api, context, components, script);
    },
  };
}

function userRoutes(
  api: Api,
  context: RouteContext,
  { packages }: InstallComponents,
  script: () => string,
): void {
  api.get(
    '/v1/install',
    {
      schema: {
        operationId: 'getInstaller',
        summary: 'Returns the packages for new machines, and the hash of the install script',
        tags,
        response: { 200: installerSchema },
      },
      config: { permission: 'nodes.read' },
    },
    () => ({
      packages: [...packages()],
      scriptSha256: createHash('sha256').update(script()).digest('hex'),
      urls: [...(context.replicaUrls?.() ?? [])],
    }),
  );

  api.post(
    '/v1/install/packages',
    {
      schema: {
        operationId: 'putInstallPackage',
        summary: 'Sets the package that new machines of one platform install',
        description: 'Send the package as a blob first.',
        tags,
        body: installPackageSchema,
        response: { 200: outcomeSchema },
      },
      config: { permission: 'system.write', errors: ['artifact_missing'] },
    },
    (request) => submit(request, { type: 'putInstallPackage', file: request.body }),
  );
}

function machineRoutes(
  api: Api,
  { addressOf, clock }: RouteContext,
  { blobs, checkJoinToken, packages }: InstallComponents,
  script: () => string,
): void {
  api.get(
    '/v1/install/script',
    {
      schema: {
        operationId: 'getInstallScript',
        summary: 'Returns the shell script that installs and joins a machine',
        tags,
        produces: ['text/plain'],
      },
      config: { access: 'unauthenticated' },
    },
    (_request, reply) => reply.type('text/plain').send(script()),
  );

  api.get(
    '/v1/install/packages/:sha256',
    {
      onRequest: async ({ headers, raw }) => {
        checkJoinToken(bearerToken(headers.authorization) ?? '', addressOf?.(raw) ?? '');
      },
      schema: {
        operationId: 'getInstallPackage',
        summary: 'Returns a package, starting at an offset; needs a join token as the bearer token',
        tags,
        params: blobParamsSchema,
        querystring: z.pick(blobQuerySchema, { from: true }),
        produces: [PACKAGE_TYPE],
      },
      config: {
        access: 'unauthenticated',
        errors: [
          'token_malformed',
          'token_unknown',
          'token_expired',
          'token_used_up',
          'wrong_role',
          'not_found',
        ],
      },
    },
    async ({ params, query }, reply) => {
      const { signal } = callSignal(reply, clock);
      const missing = new CodedError(
        'not_found',
        'the package; upload it with tendril package put',
      );
      const file = packages().find(({ sha256 }) => sha256 === params.sha256);
      if (!file) throw missing;
      const bytes = await blobs.read(blobOf(file), query.from).catch((error: unknown) => {
        throw error instanceof CodedError && error.code === 'artifact_missing' ? missing : error;
      });
      const source = Readable.from(bytes, { objectMode: false });
      await sendStream(reply, 200, { 'content-type': PACKAGE_TYPE }, source, signal);
    },
  );
}
