/**
 * Sends requests to an orchestrator over HTTPS. Any of its replicas accepts a request and forwards
 * it to the leader.
 *
 *  - cli-retry/try-every-replica: If a request or its response is lost, or if there is no leader,
 *    the request is retried at each replica in turn until the retry time is over. This is safe
 *    because reads change nothing, and each write has an idempotency key, so the orchestrator
 *    applies it once.
 *  - cli-retry/fail-if-unreachable: If no replica can be reached at all, the request fails after
 *    the first round.
 *  - cli-retry/explain-waiting: After one second, the user sees once what the command is waiting
 *    for. If the orchestrator was asked to wait for an event, that second begins when the wait is
 *    over.
 *  - cli-retry/last-replica-first: Each response lists the addresses of all voters. The replica
 *    that responded last is tried first.
 */

import { randomInt, randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import { ACCEPT_HEADER } from '../../changes/core/change.ts';
import { Addresses } from '../../core/base/addresses.ts';
import { must } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { DEFAULT_NAMESPACE } from '../../core/base/namespaces.ts';
import { Prng, type Random } from '../../core/base/prng.ts';
import { isServerAddress } from '../../core/base/urls.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import { REPLICAS_HEADER } from '../../core/model/messages/leadership.ts';
import { type ClusterPath, routeInCluster } from '../context/cluster-path.ts';
import type { OrchestratorTarget } from '../context/target.ts';
import { Exit } from '../exit-codes.ts';
import {
  Exchange,
  type RequestOptions,
  type RequestTimeouts,
  type ServerCertificate,
} from './exchange.ts';
import { Failure, reasonOf, StreamBroken } from './failures.ts';
import { checkWhileQuiet } from './quiet-stream.ts';
import { RateLimitWaiter } from './rate-limit.ts';
import type { AdoptSocket } from './web-socket.ts';

export interface TransportOptions {
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The time limit for a request, including all retries. */
  readonly retryMs?: number | undefined;
  /** Called once for a request that takes more than a second. */
  readonly waiting?: (reason: string) => void;
  /** Throws unless the user accepts the harms for which a request was refused. */
  readonly confirm?: (refusal: CodedError) => Promise<void>;
}

export interface StreamOptions {
  /**
   * Whether the request resumes a broken stream, in which case it is retried even if no replica can
   * be reached.
   */
  readonly again?: boolean | undefined;
}

/** The default retry time, which is long enough for an election or an orchestrator restart. */
const RETRY_MS = 10_000;
/** The retry time for a broken stream, which may have been open for hours. */
const STREAM_RETRY_MS = 30_000;
/** No further attempt starts if less than this remains of the retry time. */
const ATTEMPT_MIN_MS = 100;
/**
 * Shortens the back-off of `Addresses`, which is meant for thousands of children rather than for a
 * user who waits for a command.
 */
const PAUSE_SHARE = 0.5;
const PAUSE_MAX_MS = 1_000;
const QUIET_MS = 1_000;
const CONNECT_TIMEOUT_MS = 5_000;
/**
 * The response timeout is long, because a write may wait for an election, and a stream may wait for
 * a node to open a connection.
 */
const RESPONSE_TIMEOUT_MS = 30_000;
/** The timeout is shorter with several replicas, because a silent replica may have lost power. */
const FAILOVER_TIMEOUT_MS = 5_000;

/** The error codes that replicas return while there is no leader. */
const LEADERLESS: readonly ErrorCode[] = ['not_leading', 'no_quorum'];

interface RetriedRequest<T> {
  readonly attempt: (server: string, timeouts: RequestTimeouts) => Promise<T>;
  readonly retryMs: number;
  readonly answerMs: number;
  /** The orchestrator may respond this much later, because it waits for an event. */
  readonly waitMs?: number | undefined;
  /** Whether the request is retried even if no replica can be reached. */
  readonly retriesUnreachable: boolean;
  /** The errors after which the request is retried. */
  readonly temporary: readonly ErrorCode[];
}

interface JsonOptions extends RequestOptions, Pick<RetriedRequest<unknown>, 'waitMs'> {
  /** Overrides the target's cluster. */
  readonly cluster?: ClusterPath;
  /** The caller repeats the request itself, so each error of the API is final. */
  readonly isPoll?: boolean;
}

export class ApiTransport {
  readonly #target: OrchestratorTarget;
  readonly #options: TransportOptions;
  readonly #exchange: Exchange;
  readonly #random: Random = new Prng(randomInt(2 ** 32));
  /** The addresses of the replicas, starting with the one that responded last. */
  #known: readonly string[];
  /** Whether the orchestrator has responded to this command, so that its address is right. */
  #hasResponded = false;
  readonly #ending = new AbortController();
  readonly #leave: () => void;
  readonly #rateLimit: RateLimitWaiter;

  constructor(
    target: OrchestratorTarget,
    interrupted: AbortSignal,
    options: TransportOptions = {},
  ) {
    this.#target = target;
    this.#options = options;
    this.#exchange = new Exchange(target, this.#ending.signal, options.headers);
    this.#rateLimit = new RateLimitWaiter(options, this.#ending.signal);
    this.#known = target.servers ?? [target.server];
    setMaxListeners(0, this.#ending.signal); // one for each request that is under way
    const end = () => this.#ending.abort();
    if (interrupted.aborted) end();
    interrupted.addEventListener('abort', end, { once: true });
    this.#leave = () => interrupted.removeEventListener('abort', end);
  }

  /** Aborts on Ctrl-C and on close, which cancels all requests and retries. */
  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  get server(): string {
    return this.#known[0] ?? this.#target.server;
  }

  get cluster(): ClusterPath {
    return this.#target.cluster ?? [];
  }

  get namespace(): string {
    return this.#target.namespace ?? DEFAULT_NAMESPACE;
  }

  /** The command prefix that targets this cluster, for use in hints. */
  get program(): string {
    const path = this.cluster.slice(this.#target.contextLevels).join('/');
    return path === '' ? 'tendril' : `tendril --site ${path}`;
  }

  /** The name to show in messages: the server, or the cluster that it forwards to. */
  get destination(): string {
    const { cluster, server } = this;
    return cluster.length === 0 ? server : `${cluster.join('/')} through ${server}`;
  }

  /**
   * A transport to another cluster of the same server. Closing this transport also ends the new
   * one.
   */
  toCluster(cluster: ClusterPath, options = this.#options): ApiTransport {
    const other = new ApiTransport({ ...this.#target, servers: this.#known, cluster }, this.ended, {
      ...options,
      headers: this.#options.headers,
    });
    other.#hasResponded = this.#hasResponded;
    return other;
  }

  get certificate(): ServerCertificate | null {
    return this.#exchange.certificate;
  }

  /** The CA that verifies the server. Null before the first request. */
  get trustedCaPem(): string | null {
    return this.#exchange.trustedCaPem;
  }

  /** A transport to the same replicas that trusts only `caPem`. The caller closes it. */
  withoutToken(caPem: string): ApiTransport {
    const { origin, server } = this.#target;
    const target = { origin, server, servers: this.#known, caPem, token: '' };
    return new ApiTransport(target, this.#ending.signal);
  }

  /** The addresses of the replicas to save, or null if they have not changed. */
  get servers(): readonly string[] | null {
    const before = this.#target.servers ?? [this.#target.server];
    const now = this.#known;
    const same =
      now.length === before.length &&
      now[0] === before[0] &&
      now.every((server) => before.includes(server));
    return same ? null : now;
  }

  /**
   * Sends a request and resolves to the parsed JSON of a 2xx response. Rejects with a CodedError.
   * `waitMs` is how long the orchestrator was asked to wait for an event.
   */
  async json(method: string, path: string, options: JsonOptions = {}): Promise<unknown> {
    const { confirm } = this.#options;
    for (let headers = options.headers; ;)
      try {
        return await this.#json(method, path, { ...options, ...(headers && { headers }) });
      } catch (error) {
        if (!confirm || !(error instanceof CodedError) || error.code !== 'needs_consent')
          throw error;
        const named = headers?.[ACCEPT_HEADER]?.split(',') ?? [];
        const fields = error.details.map(({ field }) => field);
        if (fields.every((field) => named.includes(field))) throw error;
        await confirm(error);
        headers = { ...headers, [ACCEPT_HEADER]: [...named, ...fields].join() };
      }
  }

  #json(
    method: string,
    path: string,
    { cluster = this.cluster, isPoll, waitMs, ...options }: JsonOptions = {},
  ): Promise<unknown> {
    const isRead = method === 'GET';
    // Do not fail over early for a request to a cluster, which may be slow even though the
    // forwarding replica is healthy.
    const isOneOfSeveral = this.#known.length > 1 && cluster.length === 0;
    const headers = { ...idempotencyHeader(isRead), ...options.headers };
    return this.#withRetries({
      attempt: async (server, timeouts) => {
        const { head, body } = await this.#exchange.json(
          server,
          method,
          routeInCluster(cluster, path),
          { ...options, headers },
          timeouts,
        );
        this.#learn(head);
        return body;
      },
      retryMs: this.#options.retryMs ?? RETRY_MS,
      answerMs: isOneOfSeveral ? FAILOVER_TIMEOUT_MS : RESPONSE_TIMEOUT_MS,
      waitMs,
      retriesUnreachable: false,
      // A write gets `unavailable` if its leader lost the leadership before the commit.
      temporary: isPoll ? [] : isRead ? LEADERLESS : [...LEADERLESS, 'unavailable'],
    });
  }

  /** Streams the body of a 2xx response. Throws `StreamBroken` if the connection breaks. */
  async *stream(
    path: string,
    accept: string,
    { again = false }: StreamOptions = {},
  ): AsyncGenerator<Buffer> {
    let response: IncomingMessage | null = null;
    let stopChecks = () => {};
    let at = this.server;
    try {
      response = await this.#withRetries({
        attempt: (server, timeouts) => {
          at = server;
          const route = routeInCluster(this.cluster, path);
          return this.#exchange.open(server, 'GET', route, { headers: { accept } }, timeouts);
        },
        retryMs: again ? STREAM_RETRY_MS : (this.#options.retryMs ?? RETRY_MS),
        answerMs: RESPONSE_TIMEOUT_MS,
        retriesUnreachable: again,
        temporary: again ? [...LEADERLESS, 'unavailable', 'unreachable'] : LEADERLESS,
      });
      // A watch sends heartbeats. If they stop, the connection was lost, for example in a NAT
      // router.
      if (accept === 'text/event-stream')
        response.setTimeout(3 * limits.streamHeartbeatMs, () =>
          response?.destroy(new Error('silent')),
        );
      stopChecks = checkWhileQuiet(this.#exchange, at, response);
      for await (const chunk of response) yield chunk as Buffer;
    } catch (error) {
      if (error instanceof CodedError || error instanceof Exit) throw error;
      if (this.ended.aborted) throw new Exit('interrupted');
      throw new StreamBroken(this.#exchange.describe(at), error);
    } finally {
      stopChecks();
      response?.destroy();
    }
  }

  /** For a proxy: resolves to a 2xx response of any type, which the caller must read or destroy. */
  forward(method: string, path: string, { body, headers }: RequestOptions) {
    const isRead = method === 'GET';
    const options = { body, headers: { ...idempotencyHeader(isRead), ...headers } };
    const route = routeInCluster(this.cluster, path);
    return this.#withRetries({
      attempt: async (server, timeouts) => {
        const answer = await this.#exchange.open(server, method, route, options, timeouts);
        this.#learn(answer);
        return answer.once('close', checkWhileQuiet(this.#exchange, server, answer));
      },
      retryMs: this.#options.retryMs ?? RETRY_MS,
      answerMs: RESPONSE_TIMEOUT_MS,
      retriesUnreachable: false,
      temporary: isRead ? LEADERLESS : [...LEADERLESS, 'unavailable'],
    });
  }

  /** Opens a WebSocket. A lost request is not sent again, because its command may have run. */
  openSocket<T>(path: string, adopt: AdoptSocket<T>): Promise<T> {
    const route = routeInCluster(this.cluster, path);
    return this.#withRetries({
      attempt: (server, timeouts) =>
        this.#exchange.openSocket(server, route, adopt, timeouts).catch((error: unknown) => {
          throw error instanceof Failure && error.kind === 'lost' ? error.error : error;
        }),
      retryMs: this.#options.retryMs ?? RETRY_MS,
      answerMs: RESPONSE_TIMEOUT_MS,
      retriesUnreachable: false,
      temporary: LEADERLESS,
    });
  }

  /**
   * Closes the transport and ends all its streams, because an open stream would keep the process
   * alive.
   */
  async close(): Promise<void> {
    this.#leave();
    this.#ending.abort();
    await this.#exchange.close();
  }

  #withRetries<T>(request: RetriedRequest<T>): Promise<T> {
    return this.#rateLimit.send(() => this.#tryReplicas(request));
  }

  async #tryReplicas<T>({
    attempt,
    retryMs,
    answerMs,
    waitMs = 0,
    retriesUnreachable,
    temporary,
  }: RetriedRequest<T>): Promise<T> {
    // Measure all time limits from the end of `waitMs`, the time for which the orchestrator was
    // asked to wait.
    const startedMs = performance.now() + waitMs;
    // Each request gets its own `Addresses`, because parallel requests must each try all of them.
    const addresses = new Addresses({
      configured: this.#target.server,
      learned: this.#known,
      random: this.#random,
    });
    const failures = new Map<string, Failure>();
    let wasReached = retriesUnreachable;
    let wasHurried = false;
    const announcement = this.#announce(startedMs, retryMs, () => reasonOf(failures));
    try {
      for (;;) {
        const server = addresses.current;
        const timeouts = this.#timeouts(startedMs, addresses.connectMs, answerMs + waitMs);
        const attemptMs = performance.now();
        try {
          const result = await attempt(server, timeouts);
          this.#known = [server, ...this.#known.filter((other) => other !== server)];
          this.#hasResponded = true;
          return result;
        } catch (error) {
          if (!(error instanceof Failure)) throw error;
          // Also retry if the replica names a leader that it cannot reach, because the next replica
          // may know a newer one.
          const isTemporary = temporary.includes(error.error.code) || error.leader !== null;
          if (error.kind === 'refused' && !isTemporary) throw error.error;
          failures.set(server, error);
          if (error.kind !== 'unsent') wasReached = true;
          wasHurried ||= mayBeSlow(timeouts, performance.now() - attemptMs, this.#hasResponded);
          const { pauseMs, isRoundOver } = addresses.failed(
            isServer(error.leader) ? error.leader : null,
          );
          const leftMs = startedMs + retryMs - performance.now() - ATTEMPT_MIN_MS;
          if (leftMs <= 0 || (isRoundOver && !wasReached && !wasHurried))
            throw must(reasonOf(failures), 'a reason for a failure');
          if (isRoundOver) wasHurried = false;
          await delay(
            isRoundOver ? Math.min(PAUSE_SHARE * pauseMs, PAUSE_MAX_MS, leftMs) : 0,
            undefined,
            {
              signal: this.ended,
            },
          ).catch(() => {
            throw new Exit('interrupted');
          });
        }
      }
    } finally {
      clearTimeout(announcement);
    }
  }

  /**
   * Computes the timeouts of one attempt. They are capped by a time limit that the user has set,
   * but not by the default retry time.
   */
  #timeouts(startedMs: number, connectMs: number | null, answerMs: number): RequestTimeouts {
    const leftMs =
      this.#options.retryMs === undefined
        ? Infinity
        : this.#options.retryMs - (performance.now() - startedMs);
    const within = (ms: number) => Math.round(Math.max(1, Math.min(ms, leftMs)));
    return {
      connectMs: within(Math.min(connectMs ?? Infinity, CONNECT_TIMEOUT_MS)),
      answerMs: within(answerMs),
    };
  }

  #announce(
    startedMs: number,
    retryMs: number,
    reason: () => CodedError | null,
  ): NodeJS.Timeout | undefined {
    const { waiting } = this.#options;
    if (waiting === undefined) return undefined;
    return setTimeout(
      () => {
        const error = reason();
        const leftS = Math.ceil((startedMs + retryMs - performance.now()) / 1000);
        waiting(
          error === null
            ? `${this.destination} has not responded yet`
            : `${error.message}; retrying for ${leftS} s`,
        );
      },
      startedMs + QUIET_MS - performance.now(),
    );
  }

  #learn({ headers }: IncomingMessage): void {
    const addresses = headers[REPLICAS_HEADER];
    if (typeof addresses !== 'string') return;
    const servers = addresses.split(' ').filter(isServer);
    if (servers.length > 0)
      this.#known = [
        ...new Set([...servers.slice(0, limits.orchestratorAddresses), this.#target.server]),
      ];
  }
}

function idempotencyHeader(isRead: boolean): Readonly<Record<string, string>> {
  return isRead ? {} : { 'idempotency-key': randomUUID() };
}

function isServer(text: string | null): text is string {
  return text !== null && isServerAddress(text);
}

/**
 * Whether a connection timeout deserves another round. The server may merely be slow if the first
 * round's short timeout has expired, or if it has already responded to this command.
 */
function mayBeSlow({ connectMs }: RequestTimeouts, tookMs: number, hasResponded: boolean): boolean {
  return (hasResponded || connectMs < CONNECT_TIMEOUT_MS / 2) && tookMs >= 0.9 * connectMs;
}
