import * as z from 'zod/mini';
import type { NodeCall } from '../../core/model/messages/node-call.ts';
import { VOLUME_PATTERN } from '../../core/model/spec/volume.ts';

/** Deletes the data of the volume `OWNER/NAME`. Fails with `conflict` while an instance uses it. */
export const DELETE_VOLUME: NodeCall<{ name: string }, object> = {
  method: 'DELETE',
  path: '/v1/volumes/:name',
  input: z.object({ name: z.string().check(z.regex(VOLUME_PATTERN)) }),
  output: z.object({}),
  // The timeout is long because a node may have many files to delete, and a cluster must first
  // forward the call to its node.
  timeoutMs: 120_000,
  onRefusal: (error) => {
    if (error.code !== 'not_found') throw error;
    return {}; // the child never received the instance
  },
};
