/**
 * Wraps an orchestrator's links to its children, and leaves out the specs and texts that a child
 * has. It belongs below the sealing of secrets.
 *
 *  - packing/known-in-session: A message refers only to what the child has listed in its hello, or
 *    was sent since. Nothing outlasts the session, so it does not matter which replica, backup or
 *    machine is at either end of the next one.
 */
import { limits } from '../../core/base/limits/limits.ts';
import type { DesiredMessage, DownMessage } from '../../core/model/messages/messages.ts';
import { ciphertextsOf } from '../../core/model/spec/stored-spec.ts';
import type { Downlink, DownlinkListener } from '../../ports/uplink.ts';
import { packSpec } from './packed-specs.ts';

interface ChildTexts {
  readonly session: string;
  readonly digests: Set<string>;
  /** The length of the texts that were sent since the hello or the last reset. */
  sentLength: number;
}

export class PackingDownlink implements Downlink {
  readonly #downlink: Downlink;
  /** Only the children that have listed their digests. The others are sent whole specs. */
  readonly #children = new Map<string, ChildTexts>();

  constructor(downlink: Downlink) {
    this.#downlink = downlink;
  }

  open(listener: DownlinkListener): Promise<void> {
    return this.#downlink.open({
      received: (child, message) => {
        if (message.type === 'hello' && message.digests) {
          const { digests, session } = message;
          this.#children.set(child, { session, digests: new Set(digests), sentLength: 0 });
        }
        listener.received(child, message);
      },
      closed: (child) => {
        this.#children.delete(child);
        listener.closed(child);
      },
    });
  }

  send(child: string, message: DownMessage): void {
    const known = this.#children.get(child);
    const isPacked =
      message.type === 'desired' && message.set.length > 0 && message.session === known?.session;
    this.#downlink.send(child, isPacked ? pack(message, known) : message);
  }

  disconnect(child: string): void {
    this.#downlink.disconnect(child);
  }

  close(): Promise<void> {
    this.#children.clear();
    return this.#downlink.close();
  }
}

/** Notes the texts in the returned message as known. */
function pack(message: DesiredMessage, known: ChildTexts): DesiredMessage {
  const isReset =
    known.sentLength > limits.sessionTextsLength || known.digests.size > limits.sessionDigests;
  if (isReset) {
    known.digests.clear();
    known.sentLength = 0;
  }
  const specs: unknown[] = [];
  const texts: string[] = [];
  const set = message.set.map((assignment) => {
    const packed = packSpec(assignment.spec);
    for (const [digest, text] of packed.texts) {
      if (known.digests.has(digest)) continue;
      known.digests.add(digest);
      known.sentLength += text.length;
      if (digest === packed.digest) specs.push(packed.json);
      else texts.push(text);
    }
    const ciphertexts = ciphertextsOf(assignment.spec);
    return { ...assignment, spec: packed.digest, ...(ciphertexts && { ciphertexts }) };
  });
  return { ...message, set: [], packed: { set, specs, texts, ...(isReset && { isReset }) } };
}
