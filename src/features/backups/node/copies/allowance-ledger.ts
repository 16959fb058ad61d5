/**
 * Counts what default copies have sent in this calendar month. It is at the orchestrator of the
 * nodes, so a chunk is counted before it crosses the site's link.
 *
 *  - backups/within-allowance: Default copies send at most their allowance in a month, however
 *    often the orchestrator restarts. A copy that cannot be completed is not begun.
 */
import { readFile } from 'node:fs/promises';
import * as z from 'zod/mini';
import { SerialQueue } from '../../../../async/serial-queue.ts';
import { isClockSet } from '../../../../core/base/clock-history.ts';
import { parseJson } from '../../../../core/base/parse-json.ts';
import { roundBytes } from '../../../../core/base/quantity.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { replaceFile } from '../../../../io/replace-file.ts';
import type { CopyAllowance } from '../../core/copies/store-place.ts';

/** The file is ahead of the count by up to this share of the allowance, so it is rarely written. */
const RESERVED_SHARE = 0.005;

const ledgerSchema = z.object({ month: z.string(), bytes: z.record(z.string(), z.number()) });
type Ledger = z.output<typeof ledgerSchema>;

export class AllowanceLedger {
  readonly #path: string;
  readonly #queue = new SerialQueue();
  #stored: Ledger | undefined;
  #used = new Map<string, number>();

  constructor(path: string) {
    this.#path = path;
  }

  /** `leftBytes` is the rest of the copy. Rejects with `backup_allowance_used`. */
  charge(
    { link, monthlyBytes }: CopyAllowance,
    { bytes, leftBytes }: { readonly bytes: number; readonly leftBytes: number },
    nowMs: number,
  ): Promise<void> {
    return this.#queue.run(async () => {
      const stored = await this.#open(nowMs);
      const used = this.#used.get(link) ?? stored.bytes[link] ?? 0;
      if (used + Math.max(bytes, leftBytes) > monthlyBytes) {
        const allowed = `${roundBytes(Math.max(0, monthlyBytes - used))} of this month's allowance`;
        const need = `it needs ${roundBytes(leftBytes)}, and ${allowed} is left`;
        throw new CodedError('backup_allowance_used', `${need}; set backup.schedule to lift it`);
      }
      if (used + bytes > (stored.bytes[link] ?? 0)) {
        const reserved = used + bytes + RESERVED_SHARE * monthlyBytes;
        const next = { ...stored, bytes: { ...stored.bytes, [link]: reserved } };
        await replaceFile(this.#path, JSON.stringify(next));
        this.#stored = next;
      }
      this.#used.set(link, used + bytes);
    });
  }

  async #open(nowMs: number): Promise<Ledger> {
    const month = new Date(nowMs).toISOString().slice(0, 7);
    this.#stored ??= ledgerSchema.safeParse(
      parseJson(await readFile(this.#path, 'utf8').catch(() => '')),
    ).data;
    if (!this.#stored || (this.#stored.month !== month && isClockSet(nowMs))) {
      this.#stored = { month, bytes: {} };
      this.#used = new Map();
    }
    return this.#stored;
  }
}
