/**
 * Logs what the users of self-organising services need, when the node reports it to its parent: a
 * better instance, because of long round trips, or help for an overloaded machine. Also logs when
 * the parent has found another instance for them.
 */
import type { InstanceMoves } from '../../../core/model/messages/handover.ts';
import type { UpMessage } from '../../../core/model/messages/messages.ts';
import type { InstanceUsage } from '../../../core/model/spec/self-organising.ts';
import type { Logger } from '../../../ports/logger.ts';

export class NeedLog {
  readonly #logger: Pick<Logger, 'info'>;
  /** What each instance has reported last. */
  readonly #usages = new Map<string, InstanceUsage>();

  constructor(logger: Pick<Logger, 'info'>) {
    this.#logger = logger;
  }

  reported(message: UpMessage): void {
    if (message.type !== 'report') return;
    for (const { id, usage } of message.changed) {
      this.#compare(id, usage);
      if (usage) this.#usages.set(id, usage);
      else this.#usages.delete(id);
    }
    for (const id of message.gone) this.#usages.delete(id);
  }

  movesChanged(instance: string, before: InstanceMoves, { moves }: InstanceMoves): void {
    const known = new Set(before.moves.map(({ network }) => network));
    const redirected = moves.flatMap(({ network }) => (known.has(network) ? [] : network));
    if (redirected.length > 0)
      this.#logger.info({ instance, redirected }, 'users are directed to another instance');
  }

  #compare(instance: string, usage: InstanceUsage | undefined): void {
    const before = this.#usages.get(instance);
    const known = slowNetworks(before);
    const networks = slowNetworks(usage).filter((network) => !known.includes(network));
    if (networks.length > 0) this.#logger.info({ instance, networks }, 'users have high latency');
    const resource = usage?.overload;
    if (resource !== undefined && resource !== before?.overload)
      this.#logger.info({ instance, resource }, 'the machine is overloaded');
  }
}

function slowNetworks(usage: InstanceUsage | undefined): readonly string[] {
  return usage?.users.flatMap(({ isSlow, network }) => (isSlow ? network : [])) ?? [];
}
