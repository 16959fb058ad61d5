/**
 * Recovers from damaged documents that are only copies of what the parent or the machine knows
 * (ADR 0007). Documents that are not copies, such as keys, have a spare on the disk instead.
 *
 *  - agent/damage-stops-nothing: While a node does not know its assignments, it neither starts nor
 *    stops an instance.
 */
import { Agent, type AgentInit } from '../../core/agent/agent.ts';
import type { AgentInput } from '../../core/agent/contract.ts';
import type { StoredAssignments } from '../../core/agent/stored-assignments.ts';
import type { UpMessage } from '../../core/model/messages/messages.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import { readEvenIfDamaged, type Store } from '../../ports/store.ts';
import type { ParentLink } from '../parent-link.ts';

export interface DocumentComponents {
  readonly logger: Pick<Logger, 'warn'>;
  readonly store: Store;
}

/**
 * Reads a document with `parse`, which throws for damaged content. Returns null if there is no such
 * document. Damaged content is kept as `NAME.damaged`, to help diagnose the disk.
 */
export async function readCopy<Value>(
  { logger, store }: DocumentComponents,
  name: string,
  parse: (text: string) => Value,
): Promise<Value | 'damaged' | null> {
  const content = await readEvenIfDamaged(store, name);
  if (content === null) return null;
  try {
    return parse(new TextDecoder().decode(content));
  } catch {
    // The parser's error may quote the content, which can contain environment variables.
    logger.warn({ document: name }, 'a document is damaged and will be rebuilt; check the disk');
    await store.write(`${name}.damaged`, content).catch(() => undefined);
    return 'damaged';
  }
}

/** Like `readCopy`, for a document without which the node can start. Deletes a damaged one. */
export async function readOrDiscardCopy<Value>(
  components: DocumentComponents,
  name: string,
  parse: (text: string) => Value,
): Promise<Value | null> {
  const value = await readCopy(components, name, parse);
  if (value !== 'damaged') return value;
  await components.store.remove(name).catch(() => undefined);
  return null;
}

/**
 * Resolves to the parent's desired state, however long the parent is offline. An agent without
 * instances sends a hello, so the parent sends everything, and only the agent's messages are
 * carried out. Afterwards the link is open but ignored, until its owner calls `open` again.
 */
export function fetchAssignments(
  { clock, logger }: { readonly clock: Clock; readonly logger: Pick<Logger, 'warn'> },
  link: ParentLink,
  init: AgentInit,
): Promise<StoredAssignments> {
  const agent = new Agent(init);
  let isDone = false;
  let lastProblem = '';
  return new Promise((resolve) => {
    const handle = (input: AgentInput): void => {
      for (const effect of isDone ? [] : agent.step(clock.nowMs(), input))
        if (effect.type === 'sendToParent') link.send(asRecovering(effect.message));
        else if (effect.type === 'restartUplink') link.reopen(effect.reason);
        else if (effect.type === 'saveAssignments') {
          isDone = true;
          resolve(effect.stored);
        }
    };
    link.open({
      opened: (session) => handle({ type: 'uplinkOpened', session }),
      desiredReceived: (message) => handle({ type: 'uplinkMessageReceived', message }),
      streamRequested: () => undefined,
      closed: (problem, silentMs) => {
        if (problem !== lastProblem)
          logger.warn({ problem }, 'waiting for the orchestrator to send the assignments again');
        lastProblem = problem;
        handle({ type: 'uplinkClosed', silentMs });
      },
    });
  });
}

function asRecovering(message: UpMessage): UpMessage {
  return message.type === 'hello' ? { ...message, isRecovering: true } : message;
}
