/**
 * The program of a simulated user, which behaves like an ordinary HTTP client: it keeps its
 * connection, resolves the name only for a new one, and caches the address for its TTL.
 */
import { Resolver } from 'node:dns/promises';
import { Agent, get } from 'node:http';
import type { LookupFunction } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { serveParent } from '../subprocess/serve-parent.ts';

export interface UserSettings {
  /** `ADDRESS` or `ADDRESS:PORT`. */
  readonly dnsServer: string;
  /** The DNS name of the service. */
  readonly name: string;
  readonly port: number;
  /** The mean of the exponentially distributed pause after each response. */
  readonly meanPauseMs: number;
  /** The seed of the pauses. */
  readonly seed: number;
}

export interface RequestCounts {
  readonly sent: number;
  readonly failed: number;
}

/** A response came from another instance than the one before. */
export interface AddressChange {
  /** By the wall clock. */
  readonly atMs: number;
  readonly address: string;
}

/** Covers the time since the user's start. */
export interface UserReport extends RequestCounts {
  readonly addresses: readonly AddressChange[];
}

const TIMEOUT_MS = 5_000;

export function runUser(): void {
  let user: User | null = null;
  serveParent({
    start: async (settings: UserSettings) => {
      await user?.stop();
      user = new User(settings);
    },
    report: () => user?.report,
    stop: () => user?.stop(),
  });
}

class User {
  readonly report = { sent: 0, failed: 0, addresses: [] as AddressChange[] };
  readonly #settings: UserSettings;
  readonly #client: CachingClient;
  readonly #sending: Promise<void>;
  #isStopped = false;

  constructor(settings: UserSettings) {
    this.#settings = settings;
    const resolver = new Resolver({ timeout: TIMEOUT_MS, tries: 1 });
    resolver.setServers([settings.dnsServer]);
    this.#client = new CachingClient({
      resolve: async (name) => must((await resolver.resolve4(name, { ttl: true }))[0], 'a record'),
      nowMs: () => performance.now(),
    });
    this.#sending = this.#sendUntilStopped();
  }

  /** Resolves when the last request has ended and the connection is closed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#sending;
    this.#client.close();
  }

  async #sendUntilStopped(): Promise<void> {
    const { meanPauseMs, name, port, seed } = this.#settings;
    const { report } = this;
    const random = new Prng(seed);
    while (!this.#isStopped) {
      const address = await this.#client.request(name, port).catch(() => null);
      report.sent += 1;
      if (address === null) report.failed += 1;
      else if (address !== report.addresses.at(-1)?.address)
        report.addresses.push({ address, atMs: Date.now() });
      await delay(-Math.log(1 - random.next()) * meanPauseMs);
    }
  }
}

interface CachingClientComponents {
  /** `ttl` is in seconds. */
  readonly resolve: (name: string) => Promise<{ readonly address: string; readonly ttl: number }>;
  readonly nowMs: () => number;
}

/** An HTTP client for a single host name. */
export class CachingClient {
  readonly #components: CachingClientComponents;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  #cached = { address: '', expiresAtMs: Number.NEGATIVE_INFINITY };

  constructor(components: CachingClientComponents) {
    this.#components = components;
  }

  /** Resolves with the address that has responded. */
  request(host: string, port: number): Promise<string> {
    const lookup: LookupFunction = (name, _options, done) =>
      void this.#resolve(name).then(
        (address) => done(null, address, 4),
        (error: Error) => done(error, '', 4),
      );
    return new Promise((resolve, reject) => {
      const options = { host, port, lookup, family: 4, agent: this.#agent, timeout: TIMEOUT_MS };
      const request = get(options, (response) => {
        const { remoteAddress = '' } = response.socket;
        response.on('error', reject).on('end', () => resolve(remoteAddress));
        response.resume();
      });
      request.on('error', (error: NodeJS.ErrnoException) => {
        // Like a browser, repeat a request that crossed the close (RFC 9112, section 9.3.1).
        if (request.reusedSocket && error.code === 'ECONNRESET') resolve(this.request(host, port));
        else reject(error);
      });
      request.on('timeout', () => request.destroy(new Error(`no response in ${TIMEOUT_MS} ms`)));
    });
  }

  close(): void {
    this.#agent.destroy();
  }

  async #resolve(name: string): Promise<string> {
    const { nowMs, resolve } = this.#components;
    if (nowMs() >= this.#cached.expiresAtMs) {
      const { address, ttl } = await resolve(name);
      this.#cached = { address, expiresAtMs: nowMs() + ttl * 1_000 };
    }
    return this.#cached.address;
  }
}
