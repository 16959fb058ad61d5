/**
 * Keeps the leases of update locks on a tmpfs, where they outlast tendril but not the programs'
 * machine. Times are stored by the kernel's monotonic clock, which all processes of a boot share.
 */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod/mini';
import {
  createHome,
  findHomes,
  memoryFolders,
  removeFolders,
} from '../../../adapters/shared/linux/memory-folders.ts';
import type { Logger } from '../../../ports/logger.ts';
import { type LeaseStore, shiftLeases } from '../core/node-locks.ts';

const FILE = 'leases.json';
const leasesSchema = z.array(
  z.object({
    id: z.string(),
    reason: z.string(),
    expiresAtMs: z.number(),
    dueAtMs: z.optional(z.number()),
  }),
);

const monotonicMs = () => Number(process.hrtime.bigint() / 1_000_000n);

/** A failure is only logged, because the leases still hold for as long as this process runs. */
export function createLeaseFile(logger: Logger, node: string): LeaseStore {
  const candidates = memoryFolders('locks');
  return {
    read() {
      try {
        const stored = findHomes(candidates, node).flatMap((home) =>
          leasesSchema.parse(JSON.parse(readFileSync(join(home, FILE), 'utf8'))),
        );
        return shiftLeases(stored, -monotonicMs());
      } catch (error) {
        logger.warn({ problem: String(error) }, 'cannot restore the update locks');
        return [];
      }
    },
    write(leases) {
      try {
        if (leases.length === 0) return removeFolders(candidates, node, () => true);
        const path = join(createHome(candidates, node), FILE);
        const text = JSON.stringify(shiftLeases(leases, monotonicMs()));
        writeFileSync(`${path}.new`, text, { mode: 0o600 });
        renameSync(`${path}.new`, path);
      } catch (error) {
        logger.warn({ problem: String(error) }, 'cannot save the update locks');
      }
    },
  };
}
