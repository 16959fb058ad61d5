/**
 * Drives the upgrade of one node, following the decisions of
 * `features/upgrades/core/node-upgrade.ts`.
 */

import { setTimeout as delay } from 'node:timers/promises';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import { isOutage } from '../../../services/maintenance/cli/fleet-maintenance.ts';
import { NodeUpgrade, type UpgradeMove, type UpgradeOutcome } from '../core/node-upgrade.ts';
import type { NodeToUpgrade } from '../core/schedule.ts';
import type { OrderedPackage, UpgradeOrder, UpgradeReport } from '../core/schema.ts';
import type { UpgradeClient } from './upgrade-client.ts';

export interface SentRelease {
  readonly version: string;
  /** By platform. */
  readonly packages: ReadonlyMap<string, OrderedPackage>;
  /** The public half of the key that has signed the packages. */
  readonly key: string | undefined;
  /** Uploads Node if this node is the first to need it. With `--site`, that uses the uplink. */
  supplyNodejs(report: UpgradeReport): Promise<void>;
}

/** Each poll costs a connection at every level, so the interval grows while nothing changes. */
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2_000;
/**
 * How often the restart notice is repeated. Each notice is a log entry, and several in a row may be
 * lost within `limits.restartLeaseMs` while a site's link moves to another replica.
 */
const RENEWAL_MS = 3_000;

interface NodeUpgradeOptions {
  readonly isNow: boolean | undefined;
  /** If set, the node only downloads the package. */
  readonly hold: MachineHold | undefined;
  readonly onReport: (report: UpgradeReport) => void;
}

export async function upgradeNode(
  client: UpgradeClient,
  node: NodeToUpgrade,
  { packages, supplyNodejs, version }: SentRelease,
  { hold, isNow, onReport }: NodeUpgradeOptions,
): Promise<UpgradeOutcome> {
  const upgrade = new NodeUpgrade({ version, platforms: [...packages.keys()] }, performance.now());
  // Any package will do for the first report, which names the node's platform.
  let ordered = must([...packages.values()][0], 'a package');
  const send = (step: UpgradeOrder['step']) =>
    client.send(node.cluster, node.name, { ...ordered, step, isNow });
  const ended = new AbortController();
  let announced: Promise<void> | undefined;
  let move: UpgradeMove = { type: 'order', step: 'report' };
  try {
    for (let pauseMs = FIRST_PAUSE_MS; move.type === 'order';) {
      if (upgrade.isRestarting) announced ??= announceRestart(client, node, ended.signal);
      await announced;
      try {
        const report = await send(move.step);
        // The node has followed the rotations, which would only make each further poll larger.
        ordered = { ...(packages.get(report.platform) ?? ordered), rotations: undefined };
        onReport(report);
        if (report.version !== version) await supplyNodejs(report);
        move = upgrade.reported({ ...report, hold: report.hold ?? hold }, performance.now());
      } catch (error) {
        move = moveAfter(error, upgrade);
      }
      const isWaiting = move.type === 'order' && move.step === 'report';
      if (isWaiting) await delay(pauseMs);
      pauseMs = isWaiting ? Math.min(pauseMs * 1.3, LONGEST_PAUSE_MS) : FIRST_PAUSE_MS;
    }
    // The orchestrator records the failure when it forwards this order.
    if (move.type === 'failed') await send('cancel').catch(() => undefined);
    return move;
  } finally {
    ended.abort();
  }
}

function moveAfter(error: unknown, upgrade: NodeUpgrade): UpgradeMove {
  if (!(error instanceof CodedError)) throw error;
  if (isOutage(error)) return upgrade.unanswered(error.message, performance.now());
  if (error.code === 'not_found' && !upgrade.isRestarting)
    return { type: 'passedOver', reason: error.message };
  return { type: 'failed', reason: error.message };
}

/**
 * Tells the orchestrator to expect the node's restart, and repeats the notice in the background
 * until `ended` aborts. A replica's restart is also announced to the parent, because the whole
 * cluster may appear offline to it.
 */
export async function announceRestart(
  client: Pick<UpgradeClient, 'expectRestart'>,
  { cluster, isReplica, name }: Pick<NodeToUpgrade, 'cluster' | 'isReplica' | 'name'>,
  ended: AbortSignal,
  wait = (): Promise<void> => delay(RENEWAL_MS, undefined, { ref: false }),
): Promise<void> {
  const renew = async (parent: ClusterPath, child: string): Promise<void> => {
    if (ended.aborted) return;
    const notice = client.expectRestart(parent, child).catch(() => undefined);
    // A notice that goes through the restarting replica may hang, and must not delay the next one.
    void Promise.race([notice, wait()])
      .then(wait)
      .then(() => renew(parent, child));
    await notice;
  };
  const clusterName = isReplica ? cluster.at(-1) : undefined;
  if (clusterName !== undefined) await renew(cluster.slice(0, -1), clusterName);
  await renew(cluster, name);
}
