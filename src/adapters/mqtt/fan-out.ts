/**
 * Passes messages to subscribers. This replaces the emitter of aedes, which has two problems: it
 * makes a publisher wait until every subscriber has accepted the message, so a watcher that does
 * not read would delay the node, and it distributes the `$SYS` messages of aedes, which no client
 * may see.
 *
 * All subscriptions are below the name of one child (topics.ts), so they are stored by child.
 */
import type { AedesPublishPacket } from 'aedes';

type Deliver = (packet: AedesPublishPacket, done: () => void) => void;
type Callback = (error?: Error) => void;

const nothing = (): void => undefined;

export class FanOut {
  readonly #byChild = new Map<string, Map<Deliver, string>>();

  on(filter: string, deliver: Deliver, done: Callback = nothing): this {
    const child = childLevel(filter);
    const subscribers = this.#byChild.get(child) ?? new Map<Deliver, string>();
    subscribers.set(deliver, filter);
    this.#byChild.set(child, subscribers);
    setImmediate(done);
    return this;
  }

  removeListener(filter: string, deliver: Deliver, done: Callback = nothing): this {
    const child = childLevel(filter);
    const subscribers = this.#byChild.get(child);
    subscribers?.delete(deliver);
    if (subscribers?.size === 0) this.#byChild.delete(child);
    setImmediate(done);
    return this;
  }

  emit(packet: AedesPublishPacket, done: Callback = nothing): this {
    const subscribers = this.#byChild.get(childLevel(packet.topic));
    if (subscribers)
      for (const [deliver, filter] of subscribers)
        if (covers(filter, packet.topic)) deliver(packet, nothing);
    done();
    return this;
  }

  close(done: Callback = nothing): void {
    this.#byChild.clear();
    setImmediate(done);
  }
}

function childLevel(topic: string): string {
  return topic.split('/', 3)[2] ?? '';
}

/**
 * Whether the topic filter matches `topic`. `+` matches one level, and a trailing `#` matches the
 * parent and all levels below it (MQTT 3.1.1, section 4.7).
 */
export function covers(filter: string, topic: string): boolean {
  if (!/[+#]/.test(filter)) return filter === topic;
  const wanted = filter.split('/');
  const levels = topic.split('/');
  for (const [at, level] of wanted.entries()) {
    if (level === '#') return true;
    if (at >= levels.length || (level !== '+' && level !== levels[at])) return false;
  }
  return wanted.length === levels.length || wanted[levels.length] === '#';
}
