/** Runs each download once, however many instances or children wait for it. */
import { Condition } from '../../../async/condition.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import { DOWNLOAD_ERRORS, type DownloadStatus, type ImageKey } from '../core/schema.ts';

export type ReportProgress = (progress: string) => void;

/** How long a poll waits for a change. */
const POLL_MS = 3_000;
/** How often progress ends a poll. Each new progress text costs a report on the uplink. */
const PROGRESS_MS = 2_000;
/** How long a failure is reported to further polls, before the download is tried again. */
const FAILURE_KEPT_MS = { lasting: 30_000, other: 1_000 };
const LASTING_ERRORS = ['disk_full', 'image_invalid', 'quota_exceeded'];

interface RunningDownload {
  status: DownloadStatus;
  expiresAtMs: number;
  readonly changed: Condition;
}

export class SharedDownloads {
  readonly #clock: Clock;
  readonly #downloads = new Map<string, RunningDownload>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Starts the download unless it is running, and waits briefly for its outcome. Never rejects. */
  async poll(
    { architecture, digest, namespace }: ImageKey,
    run: (report: ReportProgress) => Promise<BlobReference>,
  ): Promise<DownloadStatus> {
    for (const [key, { expiresAtMs }] of this.#downloads)
      if (expiresAtMs <= this.#clock.elapsedMs()) this.#downloads.delete(key);
    const key = `${namespace} ${digest} ${architecture}`;
    const download = this.#downloads.get(key) ?? this.#start(run);
    this.#downloads.set(key, download);
    if (download.status.state === 'downloading') await download.changed.wait(this.#clock, POLL_MS);
    return download.status;
  }

  #start(run: (report: ReportProgress) => Promise<BlobReference>) {
    const download: RunningDownload = {
      status: { state: 'downloading', progress: '' },
      expiresAtMs: Number.POSITIVE_INFINITY,
      changed: new Condition(),
    };
    let notifiedAtMs = this.#clock.elapsedMs();
    const report = (progress: string) => {
      if (download.status.state !== 'downloading') return;
      download.status = { state: 'downloading', progress };
      if (this.#clock.elapsedMs() - notifiedAtMs < PROGRESS_MS) return;
      notifiedAtMs = this.#clock.elapsedMs();
      download.changed.notifyAll();
    };
    const end = (status: DownloadStatus, keptMs: number) => {
      Object.assign(download, { status, expiresAtMs: this.#clock.elapsedMs() + keptMs });
      download.changed.notifyAll();
    };
    run(report).then(
      (contents) => end({ state: 'stored', contents }, 0),
      (error: unknown) => {
        const isLasting = error instanceof CodedError && LASTING_ERRORS.includes(error.code);
        end(failureOf(error), FAILURE_KEPT_MS[isLasting ? 'lasting' : 'other']);
      },
    );
    return download;
  }
}

function failureOf(error: unknown): Extract<DownloadStatus, { state: 'failed' }> {
  const message = error instanceof Error ? error.message : String(error);
  const code = DOWNLOAD_ERRORS.find((one) => error instanceof CodedError && error.code === one);
  const what = code ? withoutTitle(code, message) : message;
  return { state: 'failed', code: code ?? 'image_unavailable', what };
}
