/** The simulation of replicated logs with the real encoding of frames. */

import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import type { Print } from '../../src/core/raft/testing/digest.ts';
import { type RaftKnobs, raftKnobsOf } from '../../src/sim/raft/raft-knobs.ts';
import { type RaftRunResult, runRaft } from '../../src/sim/raft/raft-run.ts';

export function runFramed(
  seed: number,
  knobs: Partial<RaftKnobs> = {},
  print: Print = null,
): Promise<RaftRunResult> {
  const frames = { encode: encodeFrame, decode: decodeFrame };
  return runRaft({ ...raftKnobsOf(seed), ...knobs }, frames, print);
}
