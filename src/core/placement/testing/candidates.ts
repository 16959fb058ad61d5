/** Candidates and requirements for the tests of placement. */
import type * as z from 'zod/mini';
import { mergeSummaries, type NodeCapacity, summaryOfNode } from '../../capacity/summaries.ts';
import { serviceSpecSchema } from '../../model/spec/service.ts';
import type { Candidate, Requirement } from '../requirement.ts';

export const GIB = 2 ** 30;

interface CandidateNode extends Partial<NodeCapacity> {
  readonly cores?: number;
  readonly freeCores?: number;
  readonly freeMemory?: number;
}

export function capacityOf(
  name: string,
  { cores = 4, freeCores = cores, freeMemory = 8 * GIB, ...given }: CandidateNode,
): NodeCapacity {
  const total = { cpuMilli: cores * 1000, memoryBytes: 8 * GIB, diskBytes: 0 };
  const free = { ...total, cpuMilli: freeCores * 1000, memoryBytes: freeMemory };
  return {
    name,
    total,
    free,
    load: 0,
    architecture: 'amd64',
    runtimes: ['process', 'python'],
    labels: {},
    ...given,
  };
}

const open = { connected: true, cordoned: false, instancesOfService: 0, protocol: 1 };

export function node(
  name: string,
  given: CandidateNode = {},
  state: Partial<Candidate> = {},
): Candidate {
  return { name, kind: 'node', summary: summaryOfNode(capacityOf(name, given)), ...open, ...state };
}

export function cluster(
  name: string,
  nodes: Readonly<Record<string, CandidateNode>>,
  state: Partial<Candidate> = {},
): Candidate {
  const summaries = Object.entries(nodes).map(([node, given]) =>
    summaryOfNode(capacityOf(node, given)),
  );
  return { name, kind: 'cluster', summary: mergeSummaries(summaries), ...open, ...state };
}

type ProcessSpec = Omit<
  Extract<z.input<typeof serviceSpecSchema>, { runtime: 'process' }>,
  'runtime' | 'command'
>;

export function wanting(
  placement: NonNullable<ProcessSpec['placement']> = {},
  spec: Partial<ProcessSpec> = {},
  more: Partial<Requirement> = {},
) {
  const parsed = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['serve'],
    ...spec,
    placement,
  });
  return { spec: parsed, tieBreaker: 'web-1', ...more } satisfies Requirement;
}
