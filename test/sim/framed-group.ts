/** The simulation of groups with the real encoding of frames. */
import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import type { LeadershipMode } from '../../src/core/model/views/replicas.ts';
import { type GroupResult, runGroupSeed } from '../../src/sim/group/group-run.ts';

export function runFramedGroup(seed: number, mode: LeadershipMode): Promise<GroupResult> {
  return runGroupSeed(seed, mode, { encode: encodeFrame, decode: decodeFrame });
}
