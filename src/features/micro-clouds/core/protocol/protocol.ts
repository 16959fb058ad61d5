/**
 * Protocols as data: who sends what to whom, and in which order. They are global types of
 * multiparty session types with explicit connections (Hu and Yoshida, FASE 2017), as constellations
 * uses them. Parallel steps, repeated messages and timeouts are added for real networks.
 */
import { must } from '../../../../core/base/assert.ts';

/**
 * `a → b: m` means that a sends m to b. With `≫`, the message also brings b into the session. A
 * trailing plus means that the message may be resent at any later time, and the receiver then
 * ignores it.
 */
export type Message = `${string} ${'→' | '≫'} ${string}: ${string}`;

/** Steps that follow each other. After the last one, all participants are disconnected. */
export type Protocol = readonly Step[];

/** One step of a protocol. `again` restarts the innermost loop. */
export type Step = Message | 'again' | Block;

export interface Block {
  readonly type: 'choice' | 'loop' | 'parallel' | 'attempt';
  readonly branches: readonly Protocol[];
}

/** Runs exactly one of the branches, chosen by the participant that sends first. */
export function choice(...branches: readonly Protocol[]): Block {
  return { type: 'choice', branches };
}

/** Runs the steps once, and repeats them whenever `again` is reached. */
export function loop(...steps: Protocol): Block {
  return { type: 'loop', branches: [steps] };
}

/** Runs all branches concurrently. The following steps wait until every branch has finished. */
export function parallel(...branches: readonly Protocol[]): Block {
  return { type: 'parallel', branches };
}

/**
 * At any time during `steps`, the participant that sends first in `afterTimeout` can switch to
 * `afterTimeout`. Each participant that learns of the switch follows, and ignores late messages
 * from `steps` (Demangeon et al., Practical interruptible conversations, 2015).
 */
export function attempt(steps: Protocol, afterTimeout: Protocol): Block {
  return { type: 'attempt', branches: [steps, afterTimeout] };
}

export interface MessageParts {
  readonly from: string;
  readonly to: string;
  readonly label: string;
  readonly connects: boolean;
  readonly repeats: boolean;
}

/** Caches parsed messages, because protocols have few messages and each is inspected repeatedly. */
const knownParts = new Map<Message, MessageParts>();

export function partsOf(message: Message): MessageParts {
  const known = knownParts.get(message);
  if (known) return known;
  const [, from = '', arrow, to = '', label = '', plus] = must(
    /^([^\u2192\u226b]+) (\u2192|\u226b) ([^:]+): ([^+]+)(\+?)$/.exec(message),
    `the parts of "${message}"`,
  );
  const parts = { from, to, label, connects: arrow === '≫', repeats: plus === '+' };
  knownParts.set(message, parts);
  return parts;
}

/**
 * Whether two messages have the same sender, receiver and label. `≫` and the trailing plus are
 * ignored, because recorded messages have neither.
 */
export function isSame(a: Message, b: Message): boolean {
  const [one, other] = [partsOf(a), partsOf(b)];
  return one.from === other.from && one.to === other.to && one.label === other.label;
}

export function messagesOf(protocol: Protocol): readonly Message[] {
  return protocol.flatMap((step) => {
    if (step === 'again') return [];
    return typeof step === 'string' ? [step] : step.branches.flatMap(messagesOf);
  });
}

/** The local type of a participant: the protocol without the messages of others. */
export function project(protocol: Protocol, participant: string): Protocol {
  return protocol.flatMap((step): Protocol => {
    if (step === 'again') return [step];
    if (typeof step === 'string') {
      const { from, to } = partsOf(step);
      return from === participant || to === participant ? [step] : [];
    }
    const branches = step.branches.map((branch) => project(branch, participant));
    return branches.some((branch) => branch.length > 0) ? [{ ...step, branches }] : [];
  });
}

/** The local types of all participants. */
export function projections(protocol: Protocol): Readonly<Record<string, Protocol>> {
  const names = messagesOf(protocol).flatMap((message) => {
    const { from, to } = partsOf(message);
    return [from, to];
  });
  return Object.fromEntries([...new Set(names)].map((name) => [name, project(protocol, name)]));
}
