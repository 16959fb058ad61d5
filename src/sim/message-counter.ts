/** Counts the messages of a simulated network. An idle deployment sends only heartbeats. */
import type { DownMessage, UpMessage } from '../core/model/messages/messages.ts';
import type { Trace } from './kernel/trace.ts';

export class MessageCounter {
  heartbeats = 0;
  others = 0;
  bytes = 0;
  /** The bytes that each machine has received from its parent. */
  readonly bytesTo = new Map<string, number>();
  /** The last message that was no heartbeat. */
  lastOther = '';
  readonly #trace: Trace;

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  /** `text`: the message, as it was sent. */
  count(message: UpMessage | DownMessage, text: string, from: string, to: string): void {
    this.bytes += text.length;
    if (message.type === 'desired') this.bytesTo.set(to, (this.bytesTo.get(to) ?? 0) + text.length);
    const isHeartbeat =
      message.type === 'report' &&
      message.changed.length === 0 &&
      message.gone.length === 0 &&
      !message.summary;
    if (isHeartbeat) {
      this.heartbeats += 1;
      return;
    }
    this.others += 1;
    this.lastOther = `${from} -> ${to}: ${JSON.stringify(message).slice(0, 300)}`;
    this.#trace.add(`${from} -> ${to}`, describe(message));
  }
}

function describe(message: UpMessage | DownMessage): string {
  switch (message.type) {
    case 'hello':
      return `hello v${message.version} [${message.instances.map(({ id, state }) => `${id} ${state}`).join(', ')}]`;
    case 'report': {
      const changed = message.changed.map(
        ({ id, state, reason }) => `${id} ${state}${reason ? ` (${reason})` : ''}`,
      );
      return `report v${message.version} [${changed.join(', ')}] gone [${message.gone.join(', ')}]${message.summary ? ' +summary' : ''}`;
    }
    case 'desired':
      return `desired v${message.from}..${message.to} set [${(message.packed ?? message).set.map(({ id }) => id).join(', ')}] unset [${message.unset.join(', ')}]`;
    case 'stream':
      return 'stream';
  }
}
