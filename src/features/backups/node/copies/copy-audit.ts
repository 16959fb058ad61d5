/**
 * Compares the copies that nodes have reported with the store, which can be lost or replaced while
 * they are offline or dead. The log then has the loss, and the nodes hear of it in their orders.
 */
import { splitLevel } from '../../../../core/base/ids.ts';
import { depthOfSite, regionOfSite } from '../../../../core/model/sites/site-path.ts';
import { isCopyLost } from '../../../../data/core/backup-status.ts';
import { pathOfNode } from '../../../../data/core/data-table.ts';
import type { ReplicaFeatureComponents } from '../../../../server/orchestrator/replica-feature.ts';
import { declaredStoreOf } from '../../core/copies/schema.ts';
import type { CopyService } from './copy-service.ts';

const TICK_MS = 5_000;
/** How long a copy counts as present. A query to a bucket or to the parent may cost money. */
const TRUSTED_MS = { folder: 60_000, remote: 6 * 3_600_000 };
/** Limits the audit of a large fleet to this share of the time. */
const TIME_SHARE = 0.02;
const RETRY_MS = 300_000;

type AuditComponents = Pick<ReplicaFeatureComponents, 'clock' | 'core' | 'driver'> &
  Pick<CopyService, 'hasCopy'>;

export class CopyAudit {
  readonly #components: AuditComponents;
  readonly #stopped = new AbortController();
  /** When each copy is checked next, in monotonic time. */
  #dueMs = new Map<string, number>();
  #cancelTimer = () => {};

  constructor(components: AuditComponents) {
    this.#components = components;
  }

  start(waitMs = TICK_MS): void {
    const { clock } = this.#components;
    if (this.#stopped.signal.aborted) return;
    this.#cancelTimer = clock.startTimer(waitMs, () => {
      const startMs = clock.elapsedMs();
      void this.#audit().then(() => {
        const restMs = Math.min((clock.elapsedMs() - startMs) / TIME_SHARE, TRUSTED_MS.folder);
        this.start(Math.max(TICK_MS, restMs));
      });
    });
  }

  stop(): void {
    this.#cancelTimer();
    this.#stopped.abort();
  }

  /** Never rejects. */
  async #audit(): Promise<void> {
    const { clock, core, driver, hasCopy } = this.#components;
    const before = this.#dueMs;
    this.#dueMs = new Map();
    if (!core.leads) return;
    const { s3 } = declaredStoreOf(core.state) ?? {};
    const place = JSON.stringify([s3, declaredStoreOf(core.state) !== undefined]);
    for (const record of core.state.volumes.reported()) {
      const { backup, child, owner } = record;
      if (!backup?.stored) continue;
      const { application, atMs, depth, id } = backup.stored;
      const path = pathOfNode(record);
      const levelsAbove = depth + 1 - depthOfSite(path);
      // The orchestrators above know nothing about the data that was declared here.
      const isRemote = levelsAbove > 0 && splitLevel(owner).level === 0 && !driver.isParentOffline;
      const key = `${place} ${path} ${id} ${atMs}`;
      if ((levelsAbove !== 0 && !isRemote) || this.#dueMs.has(key)) continue;
      this.#dueMs.set(key, before.get(key) ?? 0);
      if (clock.elapsedMs() < (before.get(key) ?? 0)) continue;
      let waitMs = TRUSTED_MS[isRemote || s3 ? 'remote' : 'folder'];
      try {
        const copy = { application, id, site: regionOfSite(path) };
        const isLost = !(await hasCopy(copy, this.#stopped.signal));
        if (isLost !== isCopyLost(record)) {
          const outcome = await driver.submit({ type: 'noteCopy', child, id, atMs, isLost });
          if (!outcome.ok) waitMs = TICK_MS;
        }
      } catch {
        waitMs = RETRY_MS; // a store that does not respond may still have the copy
      }
      this.#dueMs.set(key, clock.elapsedMs() + waitMs);
    }
  }
}
