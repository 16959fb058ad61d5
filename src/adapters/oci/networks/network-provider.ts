/** What the daemonless runtime asks of its networks (ADR 0037). */
import type { Endpoint } from '../../../core/model/messages/messages.ts';
import type { ContainerClient } from '../../../ports/network-rules.ts';
import type { StageRequest, StartRequest } from '../../../ports/runtime.ts';

export interface AttachedNetwork {
  /** The path of the network namespace to join. Undefined with `hostNetwork`. */
  readonly namespace: string | undefined;
  /** To be mounted at /etc/hosts. */
  readonly hostsFile: string;
  /** To be mounted at /etc/resolv.conf. */
  readonly resolverFile: string;
  /** The container's host name, which with `networkOf` is that of the owner. */
  readonly hostname: string;
  readonly endpoints: readonly Endpoint[];
  /** Whether forged packets are dropped, so that the container may keep NET_RAW. */
  readonly isFiltered: boolean;
}

export interface NetworkProvider {
  /**
   * Call this once, before any `attach`. It adopts the networks of the running instances, and
   * detaches all others.
   */
  restore(runningIds: readonly string[]): Promise<void>;
  /** Rejects if `attach` would refuse the instance's networks. */
  stage(request: StageRequest): Promise<void>;
  /**
   * Call this before each start of the program. It also calls `admit` and `filterSources`, and
   * leaves nothing behind if it rejects. `hostname` is the name that the container would have.
   */
  attach(request: StartRequest, hostname: string): Promise<AttachedNetwork>;
  /** Call this whenever the program has exited or failed to start. Ignores an unknown id. */
  detach(id: string): Promise<void>;
  /** Call this when the instance is removed. Until then, its files let it start on a full disk. */
  removeFiles(id: string): void;
  /**
   * The instances with `networkOf` whose owner has been replaced. Ask after each start and exit,
   * stop them and report their exits, so that the agent starts them again.
   */
  listOrphans(): readonly string[];
  hostAddress(): Promise<string>;
  networkClient(id: string): Promise<ContainerClient | null>;
  /** Releases this process's resources. The networks stay. */
  close(): Promise<void>;
}
