// An HTTP client that follows a self-organising service to the instance that Tendril has chosen for
// it (docs/how-to/self-organising.md). It runs in browsers and in Node, and imports nothing. The service
// needs tendril-server.mjs.
// tendril-client.d.mts describes the interface.

const PATH = '/.well-known/tendril-move';
/** The server answers a waiting request after 25 s at the latest. */
const WAIT_TIMEOUT_MS = 35_000;
/** The limit for checking an instance, and for holding requests back while state is carried. */
const STEP_TIMEOUT_MS = 3_000;
const RETRY_MIN_MS = 250;
const RETRY_MAX_MS = 30_000;
/** Shorter, because requests fail until the client notices that its instance has been replaced. */
const OUTAGE_RETRY_MAX_MS = 2_000;

export class FollowingClient {
  origin;
  #home;
  #options;
  #closing = new AbortController();
  #inFlight = new Set();
  /** Requests wait for this promise, if there is one. */
  #gate = null;

  constructor(url, options = {}) {
    this.#home = this.origin = new URL(url).origin;
    this.#options = options;
    void this.#follow();
  }

  async fetch(path, init) {
    while (this.#gate) await this.#gate;
    const response = fetch(new URL(path, this.origin), init);
    this.#inFlight.add(response);
    try {
      return await response;
    } finally {
      this.#inFlight.delete(response);
    }
  }

  close() {
    this.#closing.abort();
  }

  async #follow() {
    let failures = 0;
    let isPinned = false;
    while (!this.#closing.signal.aborted) {
      let isReachable = false;
      try {
        if (!isPinned) await this.#holdRequests(() => this.#pin());
        isPinned = true;
        const { target } = await this.#ask(this.origin, '?wait', WAIT_TIMEOUT_MS);
        isReachable = true;
        if (target) await this.#moveTo(this.#originOf(target));
        failures = 0;
      } catch (error) {
        if (this.#closing.signal.aborted) return;
        if (!isReachable && isPinned && (await this.#isInstanceGone())) {
          this.origin = this.#home;
          isPinned = false;
        }
        this.#options.onError?.(error);
        const maxMs = !isReachable && isPinned ? OUTAGE_RETRY_MAX_MS : RETRY_MAX_MS;
        await this.#pause(Math.min(RETRY_MIN_MS * 2 ** failures++, maxMs));
      }
    }
  }

  /**
   * Leaving the instance loses the session. If the service's name does not respond either, the
   * client's own network may be down. The name comes first, in case the network returns in between.
   */
  async #isInstanceGone() {
    return (await this.#isAnswering(this.#home)) && !(await this.#isAnswering(this.origin));
  }

  /** The name may resolve to another instance at any time, which would bypass `carry`. */
  async #pin() {
    const { instance } = await this.#ask(this.#home);
    const origin = instance && this.#originOf(instance);
    if (origin && (await this.#isAnswering(origin))) this.origin = origin;
  }

  async #moveTo(to) {
    const from = this.origin;
    // This also opens the connection that the next request uses.
    const { target } = await this.#ask(to);
    if (target) throw new Error(`${to} would send this client to another instance`);
    const { carry, onMove } = this.#options;
    if (carry)
      await this.#holdRequests(() =>
        this.#withTimeout(STEP_TIMEOUT_MS, async (signal) => {
          await Promise.allSettled(this.#inFlight);
          signal.throwIfAborted();
          await carry({ from, to, signal });
          signal.throwIfAborted();
          this.origin = to;
        }),
      );
    else this.origin = to;
    onMove?.({ from, to });
  }

  async #holdRequests(step) {
    const running = step();
    this.#gate = running.catch(() => undefined).then(() => (this.#gate = null));
    await this.#gate;
    await running;
  }

  #isAnswering(origin) {
    return this.#ask(origin).then(
      () => true,
      () => false,
    );
  }

  #ask(origin, query = '', timeoutMs = STEP_TIMEOUT_MS) {
    return this.#withTimeout(timeoutMs, async (signal) => {
      const response = await fetch(`${origin}${PATH}${query}`, { cache: 'no-store', signal });
      const text = await response.text();
      if (!response.ok) throw new Error(`${origin}${PATH} has the status ${response.status}`);
      return JSON.parse(text);
    });
  }

  #originOf(instance) {
    if (this.#options.originOf) return new URL(this.#options.originOf(instance)).origin;
    const { address, port } = instance;
    const host = address.includes(':') ? `[${address}]` : address;
    return new URL(`${new URL(this.#home).protocol}//${host}:${port}`).origin;
  }

  #pause(ms) {
    return this.#withTimeout(ms, () => new Promise(() => undefined)).catch(() => undefined);
  }

  /** Rejects after the time or on `close`, even if `step` ignores its signal. */
  async #withTimeout(ms, step) {
    this.#closing.signal.throwIfAborted();
    const controller = new AbortController();
    const { signal } = controller;
    const abort = () => controller.abort(new Error(`no response within ${ms} ms`));
    const timer = setTimeout(abort, ms);
    this.#closing.signal.addEventListener('abort', abort);
    const aborted = new Promise((_, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason));
    });
    try {
      return await Promise.race([step(signal), aborted]);
    } finally {
      clearTimeout(timer);
      this.#closing.signal.removeEventListener('abort', abort);
    }
  }
}
