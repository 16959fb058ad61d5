/**
 * The calls of the Docker Engine API that tendril needs, over the engine's unix socket. Podman has
 * a compatible API. Reference: docs.docker.com/reference/api/engine.
 *
 * Expected outcomes are returned as values. Any other error response becomes `runtime_failed` with
 * the engine's message, and an engine that does not respond becomes `unavailable`.
 */
import type { IncomingMessage } from 'node:http';
import { isIPv4 } from 'node:net';
import { limits } from '../../../core/base/limits/limits.ts';
import { firstAddressOf } from '../../../core/base/networks.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ContainerBridge } from '../../../ports/network-rules.ts';
import { startRefusal } from '../container-exit.ts';
import {
  type EngineCall,
  type EngineCalls,
  EngineHttp,
  type EngineReply,
  found,
  jsonLines,
  parseReply,
  readRefusal,
  refusalMessage,
  succeeded,
} from './engine-http.ts';
import { EngineImages } from './engine-images.ts';
import {
  containerListSchema,
  containerSchema,
  createdSchema,
  eventSchema,
  type InspectedContainer,
  infoSchema,
  type ListedContainer,
  networkSchema,
  pathStatSchema,
  versionSchema,
} from './engine-schemas.ts';
import { chooseVersion, type EngineVersion } from './engine-version.ts';
import { LogFrames, timedPayloadOf, timedTerminalOutputOf } from './log-frames.ts';

export interface EngineInfo {
  readonly isPodman: boolean;
  readonly osType: string;
  readonly architecture: string;
  /** The number of CPU cores; infinite if the engine does not report it. */
  readonly cores: number;
  /** Whether the kernel supports memory limits. */
  readonly memoryLimit: boolean;
  /** Whether the kernel supports CPU limits. */
  readonly cpuLimit: boolean;
  /** The directory that contains the images; null if containerd stores them in an unknown one. */
  readonly imageDirectory: string | null;
}

export type CreateOutcome =
  | { readonly kind: 'created'; readonly containerId: string }
  | { readonly kind: 'no_image'; readonly message: string }
  | { readonly kind: 'name_taken' };

export type StartOutcome =
  | { readonly kind: 'started' }
  | { readonly kind: 'no_container' }
  | { readonly kind: 'refused'; readonly message: string };

export interface EngineEvent {
  readonly action: string;
  readonly containerId: string;
  readonly attributes: Readonly<Record<string, string>>;
  /** Nanoseconds since the epoch, rounded to the precision of a number. */
  readonly timeNano: number;
}

export interface EngineLogQuery {
  readonly follow: boolean;
  readonly tailLines?: number | undefined;
  /** Only output since this time: seconds since the epoch with decimals. */
  readonly since?: string | undefined;
  readonly until?: string | undefined;
  readonly timestamps?: boolean | undefined;
  /** Whether the container has a terminal, whose output the engine sends without frames. */
  readonly hasTerminal?: boolean | undefined;
  readonly signal: AbortSignal;
}

export type Filters = Readonly<Record<string, readonly string[]>>;

/** How many times to try reading a log. Podman refuses while the last line is half written. */
const LOG_ATTEMPTS = 20;
/** `ModeSymlink` of Go's package io/fs. */
const LINK_MODE = 2 ** 27;

const DEAD_PREFIX = 'tendril-dead-';

export class EngineApi {
  /** For the API calls that are implemented in other files. */
  readonly calls: EngineCalls = {
    call: (call) => this.#call(call),
    stream: (call) => this.#stream(call),
  };
  readonly images = new EngineImages(this.calls);
  readonly #http: EngineHttp;
  #version: Promise<EngineVersion> | null = null;

  constructor(socketPath: string) {
    this.#http = new EngineHttp(socketPath);
  }

  /**
   * Cached until `forgetVersion`. Rejects with `runtime_missing` when the engine is too old or too
   * new.
   */
  version(): Promise<EngineVersion> {
    this.#version ??= this.askVersion().catch((error: unknown) => {
      this.#version = null;
      throw error;
    });
    return this.#version;
  }

  /** Call this when the engine goes down, because it may come back as a different version. */
  forgetVersion(): void {
    this.#version = null;
  }

  async ping(): Promise<void> {
    succeeded(await this.#http.call({ method: 'GET', path: '/_ping' }));
  }

  async info(): Promise<EngineInfo> {
    const info = parseReply(
      infoSchema,
      succeeded(await this.#call({ method: 'GET', path: '/info' })).text,
    );
    const usesContainerd = info.DriverStatus?.flat().some((one) => one.startsWith('io.containerd'));
    return {
      isPodman: (await this.version()).isPodman,
      osType: info.OSType ?? 'linux',
      architecture: info.Architecture ?? process.arch,
      cores: info.NCPU || Infinity,
      memoryLimit: info.MemoryLimit ?? true,
      cpuLimit: info.CpuCfsQuota ?? true,
      imageDirectory: usesContainerd ? null : (info.DockerRootDir ?? null),
    };
  }

  async createContainer(name: string, config: object): Promise<CreateOutcome> {
    const reply = await this.#call({
      method: 'POST',
      path: '/containers/create',
      query: { name },
      body: config,
    });
    if (reply.status === 404) return { kind: 'no_image', message: refusalMessage(reply) };
    if (reply.status < 400)
      return { kind: 'created', containerId: parseReply(createdSchema, reply.text).Id };
    const message = refusalMessage(reply);
    // Podman responds with 500 instead of 409.
    if (reply.status === 409 || /name is already in use/.test(message))
      return { kind: 'name_taken' };
    throw startRefusal(message);
  }

  /** Also returns `started` if the container was running already. */
  async startContainer(container: string): Promise<StartOutcome> {
    const reply = await this.#call({ method: 'POST', path: `/containers/${container}/start` });
    if (reply.status < 400) return { kind: 'started' };
    const message = refusalMessage(reply);
    // The engine also returns 404 if the program in the container does not exist.
    if (reply.status === 404 && /no such container|no container with/i.test(message))
      return { kind: 'no_container' };
    return { kind: 'refused', message };
  }

  /**
   * Sends the container's stop signal, then SIGKILL after `graceSeconds`. Resolves when the
   * container has stopped, or with false if there is no such container.
   */
  async stopContainer(container: string, graceSeconds: number): Promise<boolean> {
    const reply = await this.#call({
      method: 'POST',
      path: `/containers/${container}/stop`,
      query: { t: String(graceSeconds) },
      idleTimeoutMs: limits.engineReplyTimeoutMs + graceSeconds * 1000,
    });
    return found(reply);
  }

  /**
   * Kills the container if it runs, and deletes it with its anonymous volumes. Returns false when
   * there is no such container.
   */
  async removeContainer(container: string): Promise<boolean> {
    const reply = await this.#call({
      method: 'DELETE',
      path: `/containers/${container}`,
      query: { force: 'true', v: 'true' },
    });
    if (reply.status >= 500 && (await this.#setAsideIfDead(container))) return true;
    // 409: another request is removing it.
    return reply.status === 409 || found(reply);
  }

  /**
   * Docker keeps a container as `dead` if it cannot delete its files, typically because of a stale
   * mount that lasts until a reboot. Its processes are gone, so it must not hold up a successor,
   * and only its name is in the way.
   */
  async #setAsideIfDead(container: string): Promise<boolean> {
    const inspected = await this.inspectContainer(container);
    if (inspected?.State.Status !== 'dead') return false;
    const path = `/containers/${inspected.Id}/rename`;
    const query = { name: `${DEAD_PREFIX}${inspected.Id.slice(0, 12)}` };
    return (await this.#call({ method: 'POST', path, query })).status < 400;
  }

  /**
   * Returns a file as a tar archive, or null if there is no such file. The container need not be
   * running.
   */
  async getFile(container: string, path: string): Promise<IncomingMessage | null> {
    const archive = `/containers/${container}/archive`;
    const response = await this.#stream({ method: 'GET', path: archive, query: { path } });
    if (response.statusCode !== 200) found(await readRefusal(response));
    else if (isLink(response)) response.destroy();
    else return response;
    return null;
  }

  async signalContainer(container: string, signal: 'SIGHUP'): Promise<void> {
    const reply = await this.#call({
      method: 'POST',
      path: `/containers/${container}/kill`,
      query: { signal },
    });
    if (reply.status !== 409) found(reply); // 409: it does not run
  }

  /** null when there is no such container. */
  async inspectContainer(container: string): Promise<InspectedContainer | null> {
    const reply = await this.#call({ method: 'GET', path: `/containers/${container}/json` });
    return reply.status === 404 ? null : parseReply(containerSchema, succeeded(reply).text);
  }

  /**
   * Returns the default bridge network, or null if it has no IPv4 subnet. An engine that has just
   * created this network does not report its gateway until it restarts (moby issue 26799), so the
   * subnet's first address is used as a fallback.
   */
  async bridge(): Promise<ContainerBridge | null> {
    const reply = succeeded(await this.#call({ method: 'GET', path: '/networks/bridge' }));
    const { IPAM, Options } = parseReply(networkSchema, reply.text);
    const hasDockerRules = Options?.['com.docker.network.bridge.enable_ip_masquerade'] === 'true';
    const bridges = (IPAM.Config ?? []).map(({ Gateway, Subnet: subnet }) => {
      return { subnet, gateway: Gateway || (firstAddressOf(subnet) ?? ''), hasDockerRules };
    });
    return bridges.find(({ gateway }) => isIPv4(gateway)) ?? null;
  }

  /**
   * Includes stopped containers, but not the dead ones that `removeContainer` has set aside.
   * Without `label`, lists all others.
   */
  async listContainers(label?: string): Promise<readonly ListedContainer[]> {
    const filters = label === undefined ? {} : { label: [label] };
    const query = { all: 'true', filters: JSON.stringify(filters) };
    return parseReply(
      containerListSchema,
      succeeded(await this.#call({ method: 'GET', path: '/containers/json', query })).text,
    ).filter(({ Names }) => !Names?.some((name) => name.startsWith(`/${DEAD_PREFIX}`)));
  }

  /**
   * Streams the container's stdout and stderr, merged. Returns null if there is no such container.
   */
  async containerLogs(
    container: string,
    query: EngineLogQuery,
    attempts = LOG_ATTEMPTS,
  ): Promise<AsyncIterable<Uint8Array> | null> {
    const response = await this.#stream({
      method: 'GET',
      path: `/containers/${container}/logs`,
      query: {
        stdout: 'true',
        stderr: 'true',
        follow: String(query.follow),
        timestamps: String(query.timestamps === true),
        tail: query.tailLines === undefined ? 'all' : String(query.tailLines),
        ...(query.since === undefined ? {} : { since: query.since }),
        ...(query.until === undefined ? {} : { until: query.until }),
      },
      signal: query.signal,
    });
    if (response.statusCode === 200) {
      if (query.hasTerminal) return query.timestamps ? timedTerminalOutputOf(response) : response;
      return query.timestamps ? timedPayloadOf(response) : payloadOf(response);
    }
    const reply = await readRefusal(response);
    // 409: the container is being removed.
    if (reply.status === 404 || reply.status === 409) return null;
    if (attempts > 1 && /not a valid container log line/.test(reply.text))
      return await this.containerLogs(container, query, attempts - 1);
    throw new CodedError('runtime_failed', refusalMessage(reply));
  }

  /**
   * Streams future events. The stream ends, with or without an error, when the engine goes down.
   */
  async events(
    filters: Filters,
  ): Promise<{ readonly events: AsyncIterable<EngineEvent>; close(): void }> {
    const response = await this.#stream({
      method: 'GET',
      path: '/events',
      query: { filters: JSON.stringify(filters) },
    });
    if (response.statusCode !== 200)
      throw new CodedError('runtime_failed', refusalMessage(await readRefusal(response)));
    return { events: eventsOf(response), close: () => response.destroy() };
  }

  close(): void {
    this.#http.close();
  }

  async #call(call: EngineCall): Promise<EngineReply> {
    return await this.#http.call({ ...call, path: await this.#versioned(call.path) });
  }

  async #stream(call: EngineCall): Promise<IncomingMessage> {
    return await this.#http.stream({ ...call, path: await this.#versioned(call.path) });
  }

  async #versioned(path: string): Promise<string> {
    return `/v${(await this.version()).api}${path}`;
  }

  /** Bypasses the cache, because runc can be upgraded while the engine runs. */
  async askVersion(): Promise<EngineVersion> {
    const answer = parseReply(
      versionSchema,
      succeeded(await this.#http.call({ method: 'GET', path: '/version' })).text,
    );
    return chooseVersion(answer);
  }
}

/**
 * Whether the file in an archive response is a symbolic link. Podman sends the link's target
 * instead of the link, so only a response header reveals it.
 */
function isLink({ headers }: IncomingMessage): boolean {
  const stat = Buffer.from(String(headers['x-docker-container-path-stat']), 'base64').toString();
  return (parseReply(pathStatSchema, stat).mode & LINK_MODE) !== 0;
}

async function* payloadOf(response: IncomingMessage): AsyncGenerator<Uint8Array> {
  const frames = new LogFrames();
  for await (const chunk of response) yield* frames.payload(chunk);
}

async function* eventsOf(response: IncomingMessage): AsyncGenerator<EngineEvent> {
  for await (const event of jsonLines(eventSchema, response))
    yield {
      action: event.Action,
      containerId: event.Actor.ID,
      attributes: event.Actor.Attributes ?? {},
      timeNano: event.timeNano ?? (event.time ?? 0) * 1e9,
    };
}
