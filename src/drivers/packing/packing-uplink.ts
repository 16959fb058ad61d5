/**
 * Wraps a child's link to its parent. It lists the digests of what the child has in each hello, and
 * keeps these texts and the received ones for the session, so that its listener gets whole specs.
 *
 *  - packing/whole-or-nothing: If a spec cannot be restored, neither its message nor a later one of
 *    that session is passed on. The next hello tells the parent what the child really has.
 */

import { SharedTexts } from '../../core/base/collections/shared-texts.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { DesiredMessage, DownMessage, UpMessage } from '../../core/model/messages/messages.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { readSpec, withCiphertexts } from '../../core/model/spec/stored-spec.ts';
import type { Uplink, UplinkListener } from '../../ports/uplink.ts';
import { sha256 } from '../sha256.ts';
import { packSpec } from './packed-specs.ts';

export class PackingUplink implements Uplink {
  readonly #uplink: Uplink;
  readonly #storedSpecs: () => readonly ServiceSpec[];
  readonly #texts = new SharedTexts(sha256);
  #session: string | null = null;
  #isBroken = false;

  /** `storedSpecs` returns the specs that the child has from its parent, the most useful first. */
  constructor(uplink: Uplink, storedSpecs: () => readonly ServiceSpec[]) {
    this.#uplink = uplink;
    this.#storedSpecs = storedSpecs;
  }

  open(listener: UplinkListener): void {
    this.#uplink.open({
      opened: () => listener.opened(),
      received: (message) => {
        const whole = this.#unpack(message);
        if (whole) listener.received(whole);
      },
      closed: (reason, silentMs) => listener.closed(reason, silentMs),
    });
  }

  send(message: UpMessage): void {
    const isHello = message.type === 'hello';
    this.#uplink.send(isHello ? { ...message, digests: this.#begin(message.session) } : message);
  }

  reopen(reason: string): void {
    this.#uplink.reopen(reason);
  }

  close(): Promise<void> {
    return this.#uplink.close();
  }

  /** Returns the digests for the hello. */
  #begin(session: string): string[] {
    const { byDigest } = this.#texts;
    this.#session = session;
    this.#isBroken = false;
    byDigest.clear();
    for (const spec of this.#storedSpecs()) {
      if (byDigest.size >= limits.helloDigests) break;
      for (const [digest, text] of packSpec(spec).texts) byDigest.set(digest, text);
    }
    return [...byDigest.keys()].slice(0, limits.helloDigests);
  }

  /** Returns null if the message must be dropped. */
  #unpack(message: DownMessage): DownMessage | null {
    if (message.type !== 'desired') return message;
    if (this.#isBroken) return null;
    if (!message.packed) return message;
    if (message.session !== this.#session) return null;
    const { packed, ...rest } = message;
    try {
      return { ...rest, set: this.#assignmentsIn(packed) };
    } catch (error) {
      this.#isBroken = true;
      this.reopen(`the desired state cannot be read: ${String(error)}`);
      return null;
    }
  }

  #assignmentsIn(packed: NonNullable<DesiredMessage['packed']>): DesiredMessage['set'] {
    const texts = this.#texts;
    if (packed.isReset) texts.byDigest.clear();
    for (const text of packed.texts) texts.add(text);
    for (const json of packed.specs) texts.add(JSON.stringify(json));
    return packed.set.map(({ ciphertexts = [], spec: digest, ...assignment }) => {
      const spec = readSpec(texts.insert(JSON.parse(texts.get(digest))));
      return { ...assignment, spec: withCiphertexts(spec, ciphertexts) };
    });
  }
}
