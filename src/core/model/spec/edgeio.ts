/**
 * Converts a deployment file of edgeIO (section 3.1.7, listing 3.1) to a service. A job in edgeIO
 * is a service here. Its image runtime `docker` is the runtime `container`. `unikernel` is `vm`,
 * and its image is an artifact. CPU is in cores, memory in megabytes (10^6 bytes).
 */
import * as z from 'zod/mini';
import { NAME_PATTERN, toName } from '../../base/ids.ts';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { API_VERSION, type ServiceManifest } from './service.ts';

export const EDGEIO_API_VERSION = 'v0.1';
/** The label with the original name of the job, which may not be valid as a service's name. */
const EDGEIO_NAME_LABEL = 'edgeio/job-name';

const text = boundedString(limits.labelValueLength).check(z.minLength(1));

export const edgeIoFileSchema = z
  .strictObject({
    api_version: z.literal(EDGEIO_API_VERSION, `expected ${EDGEIO_API_VERSION}`),
    job_name: text.check(z.regex(/[A-Za-z0-9]/, 'must contain at least one letter or digit')),
    image: boundedString(512).check(
      z.minLength(1),
      z.regex(/^[^\s]+$/, 'an image name must not contain spaces'),
    ),
    image_runtime: z.enum(['docker', 'unikernel'], 'expected docker or unikernel'),
    requirements: z.optional(
      z.strictObject({
        cpu: z.optional(
          z.number('expected a number of cores').check(z.minimum(0), z.maximum(1024)),
        ),
        memory: z.optional(
          z.number('expected a number of megabytes').check(z.minimum(0), z.maximum(2 ** 26)),
        ),
      }),
    ),
    cluster_location: z.optional(boundedString(128).check(z.minLength(1))),
    worker_node: z.optional(
      text.check(z.regex(/[A-Za-z0-9]/, 'must contain at least one letter or digit')),
    ),
  })
  .check(
    z.refine(({ image, image_runtime }) => image_runtime === 'docker' || NAME_PATTERN.test(image), {
      path: ['image'],
      error: 'expected the name of an artifact; upload the unikernel with `tendril artifact put`',
    }),
  );
export type EdgeIoFile = z.output<typeof edgeIoFileSchema>;

/** Whether `value` looks like an edgeIO deployment file: it has `api_version`, not `apiVersion`. */
export function isEdgeIoFile(value: unknown): boolean {
  return (
    typeof value === 'object' &&
    value !== null &&
    'api_version' in value &&
    !('apiVersion' in value)
  );
}

export function serviceFromEdgeIo(file: EdgeIoFile): ServiceManifest {
  const { cpu, memory } = file.requirements ?? {};
  return {
    apiVersion: API_VERSION,
    kind: 'Service',
    metadata: { name: toName(file.job_name), labels: { [EDGEIO_NAME_LABEL]: file.job_name } },
    spec: {
      ...(file.image_runtime === 'docker'
        ? { runtime: 'container', image: file.image }
        : { runtime: 'vm', kernel: file.image }),
      resources: {
        ...(cpu !== undefined && { cpu }),
        ...(memory !== undefined && { memory: Math.round(memory * 1e6) }),
      },
      placement: {
        ...(file.cluster_location !== undefined && { location: file.cluster_location }),
        ...(file.worker_node !== undefined && { node: toName(file.worker_node) }),
      },
    },
  };
}
