/** The events that probes.ts records in each replica, and the patches that load the probes. */
import type { PeerMessage } from '../../src/core/raft/messages.ts';

const file = 'src/server/replica/raft-group.ts';

/** The only differences between the measured program and a release. */
export const PROBE_PATCHES = [
  {
    file,
    find: 'export interface RaftGroupInit',
    replace: `import { chooseQuietMs } from '../../../bench/gateways/probes.ts';
      export interface RaftGroupInit`,
  },
  { file, find: 'quietMs: QUIET_MS', replace: 'get quietMs() { return chooseQuietMs(QUIET_MS); }' },
];

/** A request's id is this prefix and a number. It is both the idempotency key and the service. */
export const REQUEST_PREFIX = 'request-';
const REQUEST_ID = new RegExp(`${REQUEST_PREFIX}[0-9]+`);

/** The nodes ignore the assignments of services whose name ends in this. */
export const UNSTARTED_SUFFIX = '-unstarted';

/** Extracts the id from an idempotency key, or from the name of a service or an instance. */
export function findRequestId(name = ''): string | undefined {
  return REQUEST_ID.exec(name)?.[0];
}

/** Steps of a request. They have the id of the request, also after it was forwarded. */
export type RequestStep =
  | 'received'
  | 'parsing'
  | 'parsed'
  | 'leadershipRequested'
  | 'choosing'
  | 'chosen'
  | 'committed'
  | 'assigned';

export type TraceEvent =
  | {
      readonly atMs: number;
      readonly what: RequestStep;
      readonly id: string;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly atMs: number;
      readonly what: 'sent' | 'delivered';
      readonly peer: string;
      readonly type: PeerMessage['type'];
      readonly term: number;
      /**
       * Of an append: the index of its last entry. Of its response: the index of the last
       * acknowledged entry. null for other messages.
       */
      readonly index: number | null;
    }
  | {
      readonly atMs: number;
      readonly what: 'written';
      readonly startedAtMs: number;
      readonly from: number;
      readonly to: number;
    };
