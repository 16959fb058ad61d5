/** A node with the real handlers for logs, whose instances have the output that a test sets. */
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { connection } from '../../api/testing/api-rig.ts';
import type { MemoryBackend } from '../../api/testing/memory-backend.ts';
import { formatTimestamp, selectLines } from '../../formats/timed-lines.ts';
import { type NodeCallHandler, NodeServer } from '../../io/node-server.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { createLogHandlers } from '../../server/worker/call-handlers.ts';
import { NodeLogs } from '../../server/worker/node-logs.ts';
import { StagedBackend } from './staged-backend.ts';
import { childView } from './views.ts';

/** Each line is its time in seconds and its text. */
export type StagedLines = readonly (readonly [number, string])[];

export class StagedNode {
  /** By instance: the current run, the earlier runs, and what is kept after a removal. */
  readonly running = new Map<string, StagedLines>();
  readonly crashed = new Map<string, StagedLines>();
  readonly removed = new Map<string, StagedLines>();
  handlers: readonly NodeCallHandler[];
  /** The bytes that the node has sent to its parent. */
  sentBytes = 0;

  constructor(backend: MemoryBackend, name: string) {
    const { crashed, removed, running } = this;
    const logs = (id: string, query: LogQuery) => {
      const current = query.previous ? [] : (running.get(id) ?? []);
      return selectLines([timed([...(crashed.get(id) ?? []), ...current])], query);
    };
    const outputs = {
      clock: systemClock,
      removedOutputs: {
        ids: () => [...removed.keys()],
        read: (id: string) => (removed.has(id) ? timed(removed.get(id) ?? []) : null),
      },
      agent: {
        core: {
          runtimeOf: (id: string) => (running.has(id) ? ('process' as const) : undefined),
          get assignments() {
            return [...running.keys()].map((id) => ({ id }));
          },
        },
        runtime: () => ({ logs }),
      },
    };
    this.handlers = createLogHandlers(outputs, new NodeLogs(outputs));
    const server = new NodeServer({ handlers: async () => this.handlers, serveTunnel: () => {} });
    if (backend instanceof StagedBackend) backend.stageChild(childView({ name, kind: 'node' }));
    else backend.putChild(name, 'node');
    backend.dialling.set(name, async () => {
      const [near, far] = connection();
      const write = far._write.bind(far);
      far._write = (chunk: Buffer, ...others) => {
        this.sentBytes += chunk.length;
        write(chunk, ...others);
      };
      server.serve(far);
      return near;
    });
  }
}

function timed(lines: StagedLines): Buffer {
  return Buffer.from(lines.map(([at, text]) => `${formatTimestamp(at * 1_000)}${text}\n`).join(''));
}
