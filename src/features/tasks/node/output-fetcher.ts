/**
 * Fetches the output files of tasks from the children that have run them, before their results are
 * recorded (ADR 0034).
 */
import { Condition } from '../../../async/condition.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import { type BlobReference, blobOf } from '../../../core/model/spec/artifact.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { logDefect } from '../../../drivers/log-defect.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { BlobOffer, type BlobOffers } from '../../artifacts/node/blob-offers.ts';
import { countsReport } from '../core/steps.ts';
import { filesOf } from '../core/store-outputs.ts';
import type { TaskReport } from '../core/task-messages.ts';
import { TaskQueue } from '../core/task-queue.ts';

export interface OutputFetcherComponents {
  readonly clock: Clock;
  readonly offers: Pick<BlobOffers, 'accept'>;
  readonly logger: Logger;
  readonly core: { readonly state: Pick<OrchestratorState, 'part'> };
  /** The store that receives the fetched files. */
  readonly artifacts: {
    copyToMajority(name: string, blobs: readonly BlobReference[]): Promise<RequestRefusal | null>;
  };
}

/** A result whose files are being fetched. */
interface OutputFetch {
  readonly child: string;
  readonly report: TaskReport;
  readonly offers: readonly BlobOffer[];
  /** The hashes of the files that the child reports it no longer has. */
  readonly lost: Set<string>;
}

const RETRY_MS = 2_000;
/**
 * Errors that may persist, so the fetch is only retried for a limited time. A lost connection is
 * not listed, because it is expected to recover.
 */
const LASTING: readonly ErrorCode[] = ['artifact_damaged', 'disk_full', 'internal'];
const LASTING_MAX_MS = 5 * 60_000;

export class OutputFetcher {
  readonly #components: OutputFetcherComponents;
  /** The newest report of each attempt whose files are being fetched. */
  readonly #newest = new Map<string, TaskReport>();
  readonly #stop = new Condition();
  #isStopped = false;

  constructor(components: OutputFetcherComponents) {
    this.#components = components;
  }

  /**
   * Fetches a report's output files, and calls `record` with the result once they are all stored or
   * lost. An attempt has one fetch at a time, because a site can report any number of revisions.
   * The call that is under way continues with the newest one, which includes the earlier ones.
   */
  async fetch(
    child: string,
    report: TaskReport,
    record: (result: TaskReport) => void,
  ): Promise<void> {
    const { id } = report;
    const known = this.#newest.get(id);
    const isNewest = !known || (known.revision ?? Infinity) < (report.revision ?? Infinity);
    if (isNewest) this.#newest.set(id, report);
    if (known) return;
    try {
      for (let fetched: TaskReport | undefined; fetched !== this.#newest.get(id);) {
        fetched = must(this.#newest.get(id), 'a report');
        const stored = await this.#store(createFetch(child, fetched));
        if (stored !== null) record(stored);
      }
    } catch (error) {
      logDefect(this.#components.logger, error, `the output files of ${id}`);
    } finally {
      this.#newest.delete(id);
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#stop.notifyAll();
  }

  /** Returns the result to record, or null if it no longer matters. */
  async #store(fetch: OutputFetch): Promise<TaskReport | null> {
    const { clock, core, logger } = this.#components;
    const { child, lost, report } = fetch;
    const hashes = new Set(fetch.offers.map(({ blob }) => blob.sha256));
    let lastingSinceMs: number | null = null;
    while (!this.#isStopped && countsReport(core.state.part(TaskQueue), child, report)) {
      const problem = await this.#tryToStore(fetch);
      if (problem === null) {
        if (lost.size === 0) return report;
        return failedWithout(lost, report, `${child} no longer has its output files`);
      }
      const { code, message } = problem;
      lastingSinceMs = LASTING.includes(code) ? (lastingSinceMs ?? clock.elapsedMs()) : null;
      if (lastingSinceMs !== null && clock.elapsedMs() - lastingSinceMs >= LASTING_MAX_MS)
        return failedWithout(hashes, report, `its output files were not stored: ${message}`);
      logger.warn(
        { code, problem: message, attempt: report.id },
        'cannot fetch the output files yet',
      );
      await this.#stop.wait(clock, RETRY_MS);
      if (this.#newest.get(report.id) !== report) break;
    }
    return null;
  }

  /**
   * Makes one attempt to store the files. Returns null if a majority of the voters now has every
   * file that is not lost, and the error otherwise.
   */
  async #tryToStore({ lost, offers, report }: OutputFetch): Promise<CodedError | null> {
    const { artifacts, logger } = this.#components;
    const stored: BlobReference[] = [];
    lost.clear();
    try {
      for (const offer of offers)
        if (await this.#components.offers.accept(offer)) stored.push(offer.blob);
        else lost.add(offer.blob.sha256);
      if (stored.length === 0) return null;
      const refusal = await artifacts.copyToMajority(report.id, stored);
      return refusal && new CodedError(refusal.code, refusal.what, refusal.details);
    } catch (error) {
      if (error instanceof CodedError) return error;
      logDefect(logger, error, `the output files of ${report.id}`);
      return new CodedError('internal', String(error), [], error);
    }
  }
}

function createFetch(child: string, report: TaskReport): OutputFetch {
  // The nodes of a cluster often report the same file.
  const files = new Map(filesOf(report).map((file) => [`${file.sha256} ${file.bytes}`, file]));
  const offers = [...files.values()].map((file) => new BlobOffer(child, blobOf(file)));
  return { child, report, offers, lost: new Set() };
}

/**
 * Marks the result as failed and removes the lost files from it. Of the per-node results, only
 * those that lost a file are marked as failed.
 */
function failedWithout(lost: ReadonlySet<string>, report: TaskReport, why: string): TaskReport {
  const failed = { outcome: 'failed', reason: reportedReason(why), outputs: undefined } as const;
  const places = report.places?.map((place) =>
    place.outputs?.some(({ sha256 }) => lost.has(sha256)) ? { ...place, ...failed } : place,
  );
  // An interim report must not end the part, because other nodes have yet to run it.
  return report.outcome === 'pending' ? { ...report, places } : { ...report, ...failed, places };
}
