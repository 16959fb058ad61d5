/**
 * Records the times of messages, writes and steps of requests in a replica. It wraps the components
 * of the log, so the measured code stays the same.
 */
import type { PeerMessage } from '../../src/core/raft/messages.ts';
import type { RaftLogComponents } from '../../src/drivers/replica/raft-log-components.ts';
import type { PeerLink } from '../../src/ports/peer-link.ts';
import type { RaftStorage } from '../../src/ports/raft-storage.ts';
import { monotonicMs } from '../monotonic-clock.ts';

/** Steps of a request. They have the id of the request, also after it was forwarded. */
export type RequestStep =
  | 'received'
  | 'parsed'
  | 'leadershipRequested'
  | 'forwarded'
  | 'choosing'
  | 'chosen'
  | 'committed'
  | 'deployed';

export type TraceEvent =
  | {
      readonly atMs: number;
      readonly what: RequestStep;
      readonly id: string;
      readonly term: number;
      readonly index: number;
    }
  | {
      readonly atMs: number;
      readonly what: 'sent' | 'delivered';
      readonly peer: string;
      readonly type: PeerMessage['type'];
      readonly term: number;
      /**
       * Of an append: the index of its last entry. Of its response: the index of the last
       * acknowledged entry. null for other messages.
       */
      readonly index: number | null;
    }
  | {
      readonly atMs: number;
      readonly what: 'written';
      readonly startedAtMs: number;
      readonly from: number;
      readonly to: number;
    };

export class RequestTrace {
  #events: TraceEvent[] = [];
  isRecording = false;

  add(event: TraceEvent): void {
    if (this.isRecording) this.#events.push(event);
  }

  addStep(what: RequestStep, id: string, term = 0, index = 0): void {
    this.add({ atMs: monotonicMs(), what, id, term, index });
  }

  takeEvents(): readonly TraceEvent[] {
    const events = this.#events;
    this.#events = [];
    return events;
  }

  instrument(components: RaftLogComponents): RaftLogComponents {
    const messages = new WeakMap<Uint8Array, PeerMessage>();
    let from = '';
    const { frames, link, storage } = components;
    return {
      ...components,
      frames: {
        encode: (message) => {
          const frame = frames.encode(message);
          messages.set(frame, message);
          return frame;
        },
        decode: (frame) => {
          const message = frames.decode(frame);
          if (message) this.#addMessage('delivered', from, message);
          return message;
        },
      },
      link: this.#instrumentLink(link, messages, (peer) => {
        from = peer;
      }),
      storage: this.#instrumentStorage(storage),
    };
  }

  #instrumentLink(
    link: PeerLink,
    messages: WeakMap<Uint8Array, PeerMessage>,
    onReceived: (peer: string) => void,
  ): PeerLink {
    return {
      open: (listener) =>
        link.open({
          connected: (peer) => listener.connected(peer),
          disconnected: (peer) => listener.disconnected(peer),
          received: (peer, frame) => {
            onReceived(peer);
            listener.received(peer, frame);
          },
        }),
      setPeers: (membership) => link.setPeers(membership),
      send: (peer, frame) => {
        const message = messages.get(frame);
        if (message) this.#addMessage('sent', peer, message);
        link.send(peer, frame);
      },
      refuse: (peer) => link.refuse(peer),
      close: () => link.close(),
    };
  }

  #instrumentStorage(storage: RaftStorage): RaftStorage {
    return {
      load: () => storage.load(),
      persist: async (hard, entries) => {
        const startedAtMs = monotonicMs();
        await storage.persist(hard, entries);
        const [from = 0, to = 0] = [entries[0]?.index, entries.at(-1)?.index];
        this.add({ atMs: monotonicMs(), what: 'written', startedAtMs, from, to });
      },
      readEntries: (fromIndex, toIndex, bytes) => storage.readEntries(fromIndex, toIndex, bytes),
      takeSnapshot: (head, content, keepFromIndex) =>
        storage.takeSnapshot(head, content, keepFromIndex),
      readPiece: (index, piece) => storage.readPiece(index, piece),
      readSnapshot: () => storage.readSnapshot(),
      keepPiece: (head, piece, data) => storage.keepPiece(head, piece, data),
      adoptSnapshot: (head) => storage.adoptSnapshot(head),
      close: () => storage.close(),
    };
  }

  #addMessage(what: 'sent' | 'delivered', peer: string, message: PeerMessage): void {
    if (!this.isRecording) return;
    this.add({
      atMs: monotonicMs(),
      what,
      peer,
      type: message.type,
      term: message.term,
      index: lastIndexOf(message),
    });
  }
}

function lastIndexOf(message: PeerMessage): number | null {
  if (message.type === 'append')
    return message.entries.length === 0 ? null : message.previousIndex + message.entries.length;
  if (message.type === 'appendResponse') return message.success ? message.index : null;
  return null;
}
