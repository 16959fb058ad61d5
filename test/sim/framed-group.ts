/** The simulation of groups with the real encoding of frames. */

import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import type { LeadershipMode } from '../../src/core/model/views/replicas.ts';
import type { Print } from '../../src/core/raft/testing/digest.ts';
import { type GroupKnobs, groupKnobsOf } from '../../src/sim/group/group-knobs.ts';
import { type GroupResult, runGroup } from '../../src/sim/group/group-run.ts';

export function runFramedGroup(
  seed: number,
  mode: LeadershipMode,
  knobs: Partial<GroupKnobs> = {},
  print: Print = null,
): Promise<GroupResult> {
  return runGroup(
    { ...groupKnobsOf(seed, mode), ...knobs },
    { encode: encodeFrame, decode: decodeFrame },
    print,
  );
}
