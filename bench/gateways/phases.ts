/**
 * Computes the phases of each decision in Messina's experiment (Morabito et al., 2024, section 5.1,
 * "The following execution times were computed") from the traces of all replicas. Their times can
 * be compared, because all replicas use the clock of the same machine.
 */
import type { RequestStep, TraceEvent } from './trace.ts';

/** The names and the order of the paper, with their meaning here. */
export const PHASES = {
  RequestElab: 'the leader authenticates, parses and validates the request',
  ElectionNetworkMean: 'network time of the request for a vote and of the vote; mean over voters',
  VoteElectionMean: 'time at the voter, from the request to its vote on disk; mean over voters',
  ChoosingPhase: 'the leader chooses the least loaded node',
  VoteConsNetMean: 'network time of the entry and its acknowledgement; mean over voters',
  VoteConsElabMean:
    'time at the voter, from the entry to its acknowledgement, without the write; mean over voters',
  WriteLog: 'the entry is written and synced; mean over replicas',
  TransfertReq: 'the chosen node receives its assignment, if it is not the leader',
} as const;
export type Phase = keyof typeof PHASES;
type PhaseTimes = Readonly<Partial<Record<Phase, number>>>;

export interface DecisionTimes {
  readonly id: string;
  /** Only the phases that took place. A forwarded request has no election. */
  readonly phases: PhaseTimes;
  readonly receivedAtMs: number;
  /** From the request at the gateway until the chosen node has its assignment. */
  readonly wholeMs: number;
  /** Whether the gateway was elected for this request. */
  readonly hadElection: boolean;
}

type Step = Extract<TraceEvent, { readonly what: RequestStep }>;
type Message = Extract<TraceEvent, { readonly what: 'sent' | 'delivered' }>;
type Write = Extract<TraceEvent, { readonly what: 'written' }>;

type ReplicaStep = Step & { readonly replica: string };
type RequestSteps = ReadonlyMap<RequestStep, ReplicaStep>;

/** The events of each replica, by its id. */
type Traces = ReadonlyMap<string, readonly TraceEvent[]>;

export function computeDecisionTimes(traces: Traces): readonly DecisionTimes[] {
  return [...stepsByRequest(traces)].flatMap(([id, steps]) => {
    const received = steps.get('received');
    const committed = steps.get('committed');
    const assigned = steps.get('assigned');
    if (!received || !committed || !assigned) return [];
    const leader = committed.replica;
    const hadElection = steps.get('leadershipRequested')?.replica === leader;
    return {
      id,
      hadElection,
      receivedAtMs: received.atMs,
      wholeMs: assigned.atMs - received.atMs,
      phases: {
        ...durationOf('RequestElab', steps.get('parsing'), steps.get('parsed')),
        ...(hadElection ? electionPhases(traces, committed) : {}),
        ...durationOf('ChoosingPhase', steps.get('choosing'), steps.get('chosen')),
        ...commitPhases(traces, committed),
        ...(assigned.replica === leader ? {} : durationOf('TransfertReq', committed, assigned)),
      },
    };
  });
}

function stepsByRequest(traces: Traces): ReadonlyMap<string, RequestSteps> {
  const requests = new Map<string, Map<RequestStep, ReplicaStep>>();
  for (const [replica, events] of traces)
    for (const event of events.filter(isStep)) {
      const steps = requests.get(event.id) ?? new Map<RequestStep, ReplicaStep>();
      // Forwarding and retries repeat steps. The clock runs from the first arrival to the first
      // assignment, and the phases in between are taken from the last attempt.
      const known = steps.get(event.what);
      const keepsFirst = event.what === 'received' || event.what === 'assigned';
      if (!known || (keepsFirst ? event.atMs < known.atMs : event.atMs > known.atMs))
        steps.set(event.what, { ...event, replica });
      requests.set(event.id, steps);
    }
  return requests;
}

function electionPhases(traces: Traces, { replica, term }: ReplicaStep): PhaseTimes {
  const votes = findExchanges(traces, replica, {
    isRequest: (message) => message.type === 'voteRequest' && message.term === term,
    isResponse: (message) => message.type === 'voteResponse' && message.term === term,
  });
  return {
    ...meanOf(
      'ElectionNetworkMean',
      votes.map(({ networkMs }) => networkMs),
    ),
    ...meanOf(
      'VoteElectionMean',
      votes.map(({ voterMs }) => voterMs),
    ),
  };
}

function commitPhases(traces: Traces, { replica, term, index }: ReplicaStep): PhaseTimes {
  const hasEntry = (message: Message): boolean =>
    message.term === term && message.index !== null && message.index >= index;
  const acknowledgements = findExchanges(traces, replica, {
    isRequest: (message) => message.type === 'append' && hasEntry(message),
    isResponse: (message) => message.type === 'appendResponse' && hasEntry(message),
  });
  const writeMs = new Map<string, number>();
  for (const [writer, events] of traces) {
    const write = events.filter(isWrite).find(({ from, to }) => from <= index && index <= to);
    if (write) writeMs.set(writer, write.atMs - write.startedAtMs);
  }
  return {
    ...meanOf(
      'VoteConsNetMean',
      acknowledgements.map(({ networkMs }) => networkMs),
    ),
    ...meanOf(
      'VoteConsElabMean',
      acknowledgements.map(({ voter, voterMs }) =>
        Math.max(0, voterMs - (writeMs.get(voter) ?? 0)),
      ),
    ),
    ...meanOf('WriteLog', [...writeMs.values()]),
  };
}

/** A request of the leader to one voter, and the response. */
interface Exchange {
  readonly voter: string;
  readonly networkMs: number;
  readonly voterMs: number;
}

interface ExchangePattern {
  readonly isRequest: (message: Message) => boolean;
  readonly isResponse: (message: Message) => boolean;
}

/**
 * Finds the first request to each voter, and its response. Omits a voter if a message is missing,
 * because the voter was not available or was no longer needed.
 */
function findExchanges(
  traces: Traces,
  leader: string,
  { isRequest, isResponse }: ExchangePattern,
): readonly Exchange[] {
  const find = (
    replica: string,
    what: Message['what'],
    peer: string,
    matches: (message: Message) => boolean,
  ) =>
    traces
      .get(replica)
      ?.find(
        (event) => isMessage(event) && event.what === what && event.peer === peer && matches(event),
      );
  return [...traces.keys()].flatMap((voter) => {
    if (voter === leader) return [];
    const requestSent = find(leader, 'sent', voter, isRequest);
    const requestDelivered = find(voter, 'delivered', leader, isRequest);
    const responseSent = find(voter, 'sent', leader, isResponse);
    const responseDelivered = find(leader, 'delivered', voter, isResponse);
    if (!requestSent || !requestDelivered || !responseSent || !responseDelivered) return [];
    const voterMs = responseSent.atMs - requestDelivered.atMs;
    return { voter, voterMs, networkMs: responseDelivered.atMs - requestSent.atMs - voterMs };
  });
}

function durationOf(phase: Phase, from: Step | undefined, to: Step | undefined): PhaseTimes {
  return from && to ? { [phase]: to.atMs - from.atMs } : {};
}

function meanOf(phase: Phase, samples: readonly number[]): PhaseTimes {
  return samples.length === 0
    ? {}
    : { [phase]: samples.reduce((sum, each) => sum + each, 0) / samples.length };
}

function isMessage(event: TraceEvent): event is Message {
  return event.what === 'sent' || event.what === 'delivered';
}

function isWrite(event: TraceEvent): event is Write {
  return event.what === 'written';
}

function isStep(event: TraceEvent): event is Step {
  return !isMessage(event) && !isWrite(event);
}
