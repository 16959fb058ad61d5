/**
 * Redirects a running container's DNS queries (ADR 0039). Both the container and Docker's embedded
 * resolver send them from the container's network namespace, where the rules end with it.
 */
import { isHere } from '../../shared/containers/listening-ports.ts';
import { run } from '../../shared/networks/network-programs.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { NETWORKS_LABEL } from './network-config.ts';

const TABLE = 'ip tendril-name-servers';

/** See `Runtime`. The caller excludes containers without a network namespace of their own. */
export async function redirectNameServers(
  engine: EngineApi,
  name: string,
  redirects: ReadonlyMap<string, string>,
): Promise<boolean> {
  const container = await engine.inspectContainer(name);
  if (container === null || process.getuid?.() !== 0) return false;
  const pid = container.State.Pid;
  if (!isHere({ containerId: container.Id, pid })) return false;
  // On Podman's networks, a server outside the container forwards the queries.
  if (container.Config.Labels?.[NETWORKS_LABEL] && (await engine.version()).isPodman) return false;
  const rules = [...redirects].flatMap(([from, to]) =>
    ['udp', 'tcp'].map((protocol) => `ip daddr ${from} ${protocol} dport 53 dnat to ${to}`),
  );
  const chain = ['chain output {', 'type nat hook output priority -100', ...rules, '}'];
  const lines = [`table ${TABLE}`, `delete table ${TABLE}`, `table ${TABLE} {`, ...chain, '}\n'];
  try {
    await run('nsenter', [`--net=/proc/${pid}/ns/net`, 'nft', '-f', '-'], lines.join('\n'));
    return true;
  } catch (error) {
    if (error instanceof Error && 'killed' in error && error.killed) throw error; // a timeout
    return false;
  }
}
