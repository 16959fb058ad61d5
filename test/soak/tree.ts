/** The processes of a soak run, and waits that suit a slow machine. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Deployment } from '../rig/deployment.ts';

export const VOTERS = ['root', 'voter-2', 'voter-3'] as const;
export const CLUSTERS = ['north', 'south'] as const;
/** The orchestrators, each of which has its own log. */
export const LOGS = ['root', ...CLUSTERS] as const;
export const FREE_NODES = ['free-1', 'free-2'] as const;
/** Each cluster has one. The voters work too. */
export const WORKERS = CLUSTERS.map((cluster) => `${cluster}-1`);
/** Only these are ever ended. A restart would hide a leak of the others. */
export const RESTARTED: readonly string[] = ['voter-3', 'south', 'south-1'];

/** The limit of a hang. On an idle machine, no wait takes more than half a minute. */
const WAIT_MS = 600_000;
const POLL_MS = 400;

export async function growTree(site: Deployment): Promise<void> {
  const [root, ...others] = VOTERS;
  await site.addOrchestrator(root, null, true);
  for (const name of others) {
    await site.addReplica(name, root, 'voter');
    await waitFor(site, `${name} votes`, async () => {
      const { replicas } = await site.api(root).group();
      return replicas.every(({ role }) => role === 'voter');
    });
  }
  for (const cluster of CLUSTERS) {
    await site.addOrchestrator(cluster, root, false);
    await site.addNode(`${cluster}-1`, cluster);
  }
  for (const name of FREE_NODES) await site.addNode(name, root, [], 'free');
}

/** As `until`, with fewer looks. */
export function waitFor<T>(site: Deployment, what: string, ask: () => T | Promise<T>) {
  let looks = 0;
  const askSlowly = async () => {
    if (looks++ > 0) await delay(POLL_MS);
    return ask();
  };
  return site.until(what, askSlowly, WAIT_MS);
}
