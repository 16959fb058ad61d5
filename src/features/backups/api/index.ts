/** The routes that snapshot, restore and read the volumes of an application. */
import { Readable } from 'node:stream';
import * as z from 'zod/mini';
import type { Api, RouteContext } from '../../../api/context.ts';
import { callSignal } from '../../../api/context.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import { sendStream } from '../../../api/streams.ts';
import {
  chunkFields,
  FEED_JOB,
  filesFields,
  jobActionSchema,
  jobIdSchema,
  READ_JOB,
  snapshotListSchema,
  targetFields,
  volumeJobSchema,
} from '../core/node-calls.ts';
import { VolumeRelay, type VolumeRelayComponents } from './volume-relay.ts';

const tags = ['volumes'];
const errors = ['not_found', 'conflict', 'unreachable'] as const;
const { name, on } = targetFields;
const params = z.strictObject({ name });
const response = { 200: volumeJobSchema };

export function createBackupApi(components: VolumeRelayComponents): ApiFeature {
  const relay = new VolumeRelay(components);
  return {
    addRoutes(api, context) {
      jobRoutes(api, relay);
      readRoutes(api, context, relay);
    },
  };
}

function jobRoutes(api: Api, relay: VolumeRelay): void {
  const config = { permission: 'services.write', errors } as const;
  api.post(
    '/v1/volumes/:name/jobs',
    {
      schema: {
        operationId: 'startVolumeJob',
        summary: "Starts to snapshot, verify, restore or import an application's volumes",
        description:
          'The name is an application, a service or a volume. The job runs on the node, and continues if the link fails. Changing files also needs instances.exec.',
        tags,
        params,
        body: z.object({ id: jobIdSchema, on, action: jobActionSchema }),
        response,
      },
      config,
    },
    (request) => relay.startJob(request.backend, { ...request.body, ...request.params }),
  );
  api.get(
    '/v1/volumes/:name/jobs',
    {
      schema: {
        operationId: 'getVolumeJob',
        summary: 'Waits a few seconds for a job to end, and returns its state',
        tags,
        params,
        querystring: z.strictObject({ id: jobIdSchema, on }),
        response,
      },
      config,
    },
    (request) => relay.callJob(request.backend, READ_JOB, { ...request.query, ...request.params }),
  );
  api.post(
    '/v1/volumes/:name/input',
    {
      schema: {
        operationId: 'feedVolumeJob',
        summary: 'Sends a chunk of the tar archive that a job imports',
        tags,
        params,
        body: z.object({ id: jobIdSchema, on, ...chunkFields }),
        response,
      },
      config: { ...config, isFrequent: true },
    },
    (request) => relay.callJob(request.backend, FEED_JOB, { ...request.body, ...request.params }),
  );
}

function readRoutes(api: Api, context: RouteContext, relay: VolumeRelay): void {
  api.get(
    '/v1/volumes/:name/snapshots',
    {
      schema: {
        operationId: 'listSnapshots',
        summary: 'Lists the snapshots of an application and their copies, newest first',
        tags,
        params,
        querystring: z.strictObject({ on }),
        response: { 200: snapshotListSchema },
      },
      config: { permission: 'services.read', errors },
    },
    (request, reply) =>
      relay.listSnapshots(
        request.backend,
        { ...request.query, ...request.params },
        callSignal(reply, context.clock).signal,
      ),
  );
  api.get(
    '/v1/volumes/:name/files',
    {
      schema: {
        operationId: 'readVolumeFiles',
        summary: 'Returns a listing or a tar archive of a path in a volume, compressed with gzip',
        tags,
        params,
        querystring: z.strictObject({ on, ...filesFields }),
        produces: ['application/octet-stream'],
      },
      config: { permission: 'instances.exec', errors },
    },
    async (request, reply) => {
      const signal = context.streams.enter(reply);
      const query = { ...request.query, ...request.params };
      const bytes = await relay.readFiles(request.backend, query, signal);
      const headers = { 'content-type': 'application/octet-stream' };
      await sendStream(reply, 200, headers, Readable.from(bytes), signal);
    },
  );
}
