/** The `disk` quotas of namespaces, as orchestrators pass them down to nodes (ADR 0039). */
import * as z from 'zod/mini';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { nameSchema } from '../spec/service.ts';

const diskQuotaSchema = z.strictObject({
  namespace: nameSchema,
  /** How many levels above the sender the namespace was declared. */
  level: z.int().check(z.minimum(0)),
  /** Null if the namespace no longer has a quota. */
  bytes: z.nullable(z.number().check(z.minimum(0))),
});
export type DiskQuota = z.output<typeof diskQuotaSchema>;

export const diskQuotasSchema = z.array(diskQuotaSchema).check(maxItems(limits.diskQuotas));

type QuotaScope = Pick<DiskQuota, 'level' | 'namespace'>;

/** Quotas by namespace and level. */
export class DiskQuotas {
  readonly #quotas = new Map<string, DiskQuota>();

  get all(): readonly DiskQuota[] {
    return [...this.#quotas.values()];
  }

  get isEmpty(): boolean {
    return this.#quotas.size === 0;
  }

  bytesOf(scope: QuotaScope): number | null {
    return this.#quotas.get(keyOf(scope))?.bytes ?? null;
  }

  /** Applies changed quotas. New quotas beyond `limits.diskQuotas` are ignored. */
  change(changes: readonly DiskQuota[]): void {
    for (const quota of changes) {
      this.#quotas.delete(keyOf(quota));
      if (quota.bytes !== null && this.#quotas.size < limits.diskQuotas)
        this.#quotas.set(keyOf(quota), quota);
    }
  }

  clear(): void {
    this.#quotas.clear();
  }
}

function keyOf({ level, namespace }: QuotaScope): string {
  return `${namespace}.${level}`;
}
