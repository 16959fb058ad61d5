/**
 * The published ports that this replica had before anything else on its machine (ADR 0041). They
 * are stored, because after a power cut nothing else shows who came first.
 */
import * as z from 'zod/mini';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { portNumber } from '../../../core/model/spec/publish.ts';
import type { Logger } from '../../../ports/logger.ts';
import { readEvenIfDamaged, type Store } from '../../../ports/store.ts';
import { writeText } from '../../../server/documents.ts';

const DOCUMENT = 'published-ports.json';
const portClaimsSchema = z.object({ ports: z.array(portNumber) });

export interface PortClaimsComponents {
  readonly logger: Pick<Logger, 'warn'>;
  readonly store: Store;
}

export class PortClaims {
  readonly ports = new Set<number>();
  readonly #components: PortClaimsComponents;
  readonly #saves = new SerialQueue();
  #wanted: ReadonlySet<number> = new Set();
  #isSaved = true;

  constructor(components: PortClaimsComponents) {
    this.#components = components;
  }

  /** A damaged document counts as empty, and the ports are then claimed again. */
  async restore(): Promise<void> {
    const bytes = await readEvenIfDamaged(this.#components.store, DOCUMENT);
    const stored = bytes && portClaimsSchema.safeParse(parseJson(new TextDecoder().decode(bytes)));
    for (const port of stored?.data?.ports ?? []) this.ports.add(port);
  }

  /** Releases the ports that are no longer published. */
  retain(wanted: readonly number[]): Promise<void> {
    this.#wanted = new Set(wanted);
    for (const port of this.ports) {
      if (this.#wanted.has(port)) continue;
      this.ports.delete(port);
      this.#isSaved = false;
    }
    return this.save();
  }

  /** Rejects if the port has been withdrawn while its claim waited for the node to start. */
  async add(port: number): Promise<void> {
    if (!this.#wanted.has(port)) throw new CodedError('not_found', `published port ${port}`);
    this.ports.add(port);
    this.#isSaved = false;
    await this.save();
  }

  /** Writes only after a change. Never rejects, because a full disk must not close a port. */
  save(): Promise<void> {
    const { logger, store } = this.#components;
    return this.#saves.run(async () => {
      if (this.#isSaved) return;
      this.#isSaved = true;
      try {
        await writeText(store, DOCUMENT, JSON.stringify({ ports: [...this.ports] }));
      } catch (error) {
        this.#isSaved = false;
        logger.warn({ problem: String(error) }, 'cannot save the list of published ports');
      }
    });
  }
}
