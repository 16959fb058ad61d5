import * as z from 'zod/mini';
import { ID_SOURCE } from '../../base/ids.ts';
import { CodedError } from '../errors.ts';
import type { ByteStream, NodeCall } from './node-call.ts';

const MATCHES = '/matches';

const count = z.optional(z.coerce.number().check(z.minimum(0), z.multipleOf(1)));
const flag = z.optional(z.stringbool());

/** The parameters of a request for logs (see `LogOptions`). */
const input = z.object({
  id: z.string().check(z.regex(new RegExp(`^${ID_SOURCE}$`))),
  follow: flag,
  tail: count,
  sinceMs: count,
  timestamps: flag,
  previous: flag,
  grep: z.optional(z.string()),
  ignoreCase: flag,
  node: z.optional(z.string()),
});

/** Reads the output of an instance or a task from the node or cluster that runs it. */
export const READ_LOGS: NodeCall<z.output<typeof input>, ByteStream> = {
  method: 'GET',
  path: '/v1/instances/:id/logs',
  input,
  output: 'log',
  // Allows 15 s for a cluster to dial back, and another 15 s for its node to do the same.
  timeoutMs: 30_000,
  onRefusal: ({ code, message }, { grep, id }) => {
    // An older cluster refuses the parameter, and an older node the path of `READ_MATCHES`.
    const isOlder = ['invalid_request', 'conflict'].includes(code) || message.includes(MATCHES);
    if (grep !== undefined && isOlder)
      throw new CodedError(
        'conflict',
        `upgrade the site and the node of ${id} to filter its output`,
      );
    throw new CodedError(
      code === 'not_found' ? code : 'unavailable',
      `cannot read the output of ${id}`,
    );
  },
};

/** `READ_LOGS` with `grep`, for a node. It has its own path, since an older node ignores `grep`. */
export const READ_MATCHES: typeof READ_LOGS = { ...READ_LOGS, path: READ_LOGS.path + MATCHES };
