// Holds Tendril's update lock while a Node program does work that must not be interrupted
// (docs/how-to/updates.md). It has no dependencies. tendril-lock.d.mts has the interface.
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

const TIMEOUT_MS = 5_000;
const RETRY_MS = 1_000;

export class UpdateWaitingError extends Error {
  constructor() {
    super('an update is about to restart this application');
  }
}

export class UpdateLock {
  #socketPath;
  #ttlMs;
  /** An instance has one lease, which its concurrent jobs share. */
  #jobs = 0;
  #queue = Promise.resolve();

  constructor({ socketPath = process.env.TENDRIL_SOCKET, ttlMs = 60_000 } = {}) {
    this.#socketPath = socketPath;
    this.#ttlMs = ttlMs;
  }

  async run(reason, work) {
    if (!this.#socketPath) return work();
    const path = `/lock?${new URLSearchParams({ ttl: `${this.#ttlMs}ms`, reason })}`;
    const finished = new AbortController();
    this.#jobs += 1;
    try {
      const lease = await this.#send('PUT', path).catch((error) => {
        if (error instanceof UpdateWaitingError) throw error;
        // An outage of Tendril must not stop a healthy program.
        process.emitWarning(`continuing without the update lock: ${error.message}`);
      });
      // Overlapping jobs would otherwise keep the lease until its maximum interrupts one of them.
      if (lease?.isUpdateWaiting) throw new UpdateWaitingError();
      void this.#renew(path, lease, finished.signal);
      return await work();
    } finally {
      finished.abort();
      this.#jobs -= 1;
      if (this.#jobs === 0) this.#send('DELETE', '/lock').catch(() => undefined);
    }
  }

  /** Renews the lease, or keeps trying to get one, until `signal` aborts. */
  async #renew(path, first, signal) {
    for (let lease = first; ;) {
      await sleep(lease ? lease.ttlMs / 3 : RETRY_MS, null, { signal }).catch(() => undefined);
      if (signal.aborted) return;
      lease = await this.#send('PUT', path).catch(() => undefined);
    }
  }

  /** Sends requests in order, so that a release never ends the lease of a later job. */
  #send(method, path) {
    // The timeout includes the time in the queue, so that delays do not add up if Tendril hangs.
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const result = this.#queue.then(() =>
      exchange({ socketPath: this.#socketPath, method, path, signal }),
    );
    this.#queue = result.catch(() => undefined);
    return result;
  }
}

async function exchange(options) {
  const response = await new Promise((resolve, reject) => {
    request({ ...options, agent: false }, resolve)
      .on('error', reject)
      .end();
  });
  const body = Buffer.concat(await response.toArray()).toString();
  if (response.statusCode === 409) throw new UpdateWaitingError();
  if (response.statusCode >= 400) throw new Error(`status ${response.statusCode}: ${body}`);
  return body ? JSON.parse(body) : null;
}
