import * as z from 'zod/mini';
import { limits } from '../../../core/base/limits/limits.ts';
import type { ByteStream, NodeCall } from '../../../core/model/messages/node-call.ts';

const count = z.coerce.number().check(z.minimum(0), z.multipleOf(1));

/** `bytes` is the size of the whole blob, and `from` is the offset of the first byte to send. */
const input = z.object({
  sha256: z.string().check(z.regex(/^[0-9a-f]{64}$/)),
  bytes: count,
  from: count,
});

/** Reads a blob from a child, such as an output file of a task that ran there. */
export const READ_BLOB: NodeCall<z.output<typeof input>, ByteStream> = {
  method: 'GET',
  path: '/v1/blobs/:sha256',
  input,
  output: 'file',
  timeoutMs: limits.blobIdleMs,
};
