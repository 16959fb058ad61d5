// Holds Tendril's update lock while a Node program does work that must not be interrupted
// (docs/how-to/update-locks.md). It has no dependencies. tendril-lock.d.mts has the interface.
import { request } from 'node:http';

const TIMEOUT_MS = 5_000;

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
    let renewal;
    this.#jobs += 1;
    try {
      const { isUpdateWaiting, ttlMs } = await this.#send('PUT', path);
      // Overlapping jobs would otherwise keep the lease until its maximum interrupts one of them.
      if (isUpdateWaiting) throw new UpdateWaitingError();
      renewal = setInterval(() => this.#send('PUT', path).catch(() => undefined), ttlMs / 3);
      return await work();
    } finally {
      clearInterval(renewal);
      this.#jobs -= 1;
      if (this.#jobs === 0) await this.#send('DELETE', '/lock').catch(() => undefined);
    }
  }

  /** Sends requests in order, so that a release never ends the lease of a later job. */
  #send(method, path) {
    const result = this.#queue.then(() => exchange({ socketPath: this.#socketPath, method, path }));
    this.#queue = result.catch(() => undefined);
    return result;
  }
}

async function exchange(options) {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const response = await new Promise((resolve, reject) => {
    request({ ...options, agent: false, signal }, resolve)
      .on('error', reject)
      .end();
  });
  const body = Buffer.concat(await response.toArray()).toString();
  if (response.statusCode === 409) throw new UpdateWaitingError();
  if (response.statusCode >= 400) throw new Error(`cannot take the update lock: ${body}`);
  return body ? JSON.parse(body) : null;
}
