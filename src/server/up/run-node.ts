/** Runs a node with the given settings, as an orchestrator or as a worker. */

import type { MachineLoop } from '../../async/machine-loop.ts';
import { UP_FEATURES } from '../../features/up.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Store } from '../../ports/store.ts';
import type { InstanceHome, RunningAgent } from '../worker/agent.ts';
import { startWorker } from '../worker/worker.ts';
import { isAnyAddress, parseListen } from './listen.ts';
import type { ContainerBackend, Profile } from './profile.ts';
import type { ProcessServices } from './up-feature.ts';

export interface NodeComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
}

export interface NodeSettings {
  readonly profile: Profile;
  /** The addresses in `--join` and `--parent`, which may be newer than the stored ones. */
  readonly givenUrls: {
    readonly parent?: string | undefined;
    readonly replica?: string | undefined;
  };
  readonly directory: string;
  readonly machine: InstanceHome;
  readonly software: string;
  readonly protocol: number;
  readonly services: ProcessServices;
  readonly containers: ContainerBackend;
  readonly dockerHost: string | undefined;
  readonly certificateLifetimeMs: number | undefined;
  /** Called whenever the parent accepts the uplink, or refuses it as that of no member. */
  readonly onRefusalChanged?: ((isRefused: boolean) => void) | undefined;
  /** Called when the node cannot continue. The process should exit. */
  readonly onFailure: (error: Error) => void;
}

export interface NodeParts {
  readonly runtimes: RunningAgent['runtimes'];
  /** How to reach the API of an orchestrator. Null on a worker. */
  readonly api: {
    readonly url: string;
    /**
     * Null on a replica that joined an existing group, whose users already have tokens from that
     * group.
     */
    readonly token: string | null;
    readonly caPem: string;
    readonly firstFingerprint: string;
  } | null;
  /** Whether the orchestrator refuses this worker. */
  readonly isRefused: boolean;
  stop(): Promise<void>;
}

export async function runNode(
  components: NodeComponents,
  settings: NodeSettings,
): Promise<NodeParts> {
  for (const feature of UP_FEATURES) {
    const running = feature.runNode?.(components, settings);
    if (running) return running;
  }
  if (!settings.profile.orchestrates)
    return { ...(await startWorker(components, settings)), api: null };
  const { startOrchestrator } = await import('../orchestrator/orchestrator.ts'); // a worker must stay small
  const { port, adminToken, caPem, firstFingerprint, runtimes, stop } = await startOrchestrator(
    components,
    settings,
  );
  const url = `https://${apiHost(settings.profile)}:${port}`;
  return {
    runtimes,
    api: { url, token: adminToken, caPem, firstFingerprint },
    isRefused: false,
    stop,
  };
}

/** The host by which the command line on this machine reaches the API. */
function apiHost({ advertise, listen }: Profile): string {
  const { host } = parseListen(listen);
  const reachable = advertise[0] ?? (isAnyAddress(host) ? '127.0.0.1' : host);
  return reachable.includes(':') ? `[${reachable}]` : reachable;
}
