/**
 * Starts a container behind temporary firewall rules, so that its closed ports are not exposed
 * during the start (ADR 0041). The final rules need the container's address and network namespace,
 * which the engine assigns only once the program is running.
 */

import { GUARD_RULES } from '../../core/capacity/guards.ts';
import { hasOwnNetwork } from '../../core/model/spec/container.ts';
import { NO_ADDRESS, type SharedSubnet } from '../../ports/network-rules.ts';
import type { Runtime, StartRequest } from '../../ports/runtime.ts';
import { type ContainerSpec, wantsSourceFilter } from '../shared/containers/container-settings.ts';
import type { NetworkAttachment } from './container-config.ts';

/** Resolves to whether the filter is in place, so that the container may keep NET_RAW. */
export async function setSourceFilter(
  { filterSources }: StartRequest,
  spec: ContainerSpec,
  { networks, subnets = [] }: NetworkAttachment,
): Promise<boolean> {
  if (!filterSources || subnets.length === 0 || !wantsSourceFilter(spec)) return false;
  const bridges = networks.map(({ id }) => `br-${id.slice(0, 12)}`);
  return await filterSources({ bridges, subnets });
}

/** `subnets` is set for a container that joins networks instead of the default bridge. */
export async function startBehindFirewall<Result>(
  runtime: Required<Pick<Runtime, 'bridge' | 'networkClient'>>,
  request: StartRequest,
  { kill, run }: { readonly run: () => Promise<Result>; readonly kill: () => Promise<void> },
  subnets?: readonly SharedSubnet[],
): Promise<Result> {
  const { network } = request;
  const { spec } = request.assignment;
  if (!network || !hasOwnNetwork(spec)) {
    await network?.admit({ uid: null });
    return run();
  }
  const hasClosedPorts = GUARD_RULES.ports.isNeededBy(spec);
  const startsIn = hasClosedPorts && !subnets ? (await runtime.bridge())?.subnet : undefined;
  try {
    await network.admit({ address: null, isStarting: true, startsIn, subnets });
    const result = await run();
    await admitRunning(runtime, request, kill);
    return result;
  } catch (error) {
    // The start failed, so withdraw the temporary rules. They would keep blocking this container's
    // port numbers for other containers, and let those containers reach the services that it uses.
    await network.admit({ address: NO_ADDRESS }).catch(() => undefined);
    throw error;
  }
}

/**
 * Sets the final rules. A retried start repeats this, because it may have failed at this step. The
 * container is already running, so it is killed if its ports cannot be closed.
 */
export async function admitRunning(
  runtime: Required<Pick<Runtime, 'networkClient'>>,
  { assignment: { id, spec }, network }: StartRequest,
  kill: () => Promise<void>,
): Promise<void> {
  if (!network || !hasOwnNetwork(spec)) return;
  try {
    await network.admit((await runtime.networkClient(id)) ?? { address: null });
  } catch (error) {
    if (GUARD_RULES.ports.isNeededBy(spec)) await kill();
    throw error;
  }
}
