/** Takes one node through its upgrade. `core/upgrade/node-upgrade.ts` decides. */
import { setTimeout as delay } from 'node:timers/promises';
import type { FileBlob } from '../../core/model/artifact.ts';
import { CodedError, type ErrorCode } from '../../core/model/errors.ts';
import type { UpgradeOrder, UpgradeReport } from '../../core/model/upgrade.ts';
import {
  NodeUpgrade,
  type PackageFacts,
  type UpgradeMove,
  type UpgradeOutcome,
} from '../../core/upgrade/node-upgrade.ts';
import type { UpgradedNode } from '../../core/upgrade/schedule.ts';
import type { UpgradeClient } from '../api/upgrade-client.ts';

export interface SentPackage extends PackageFacts {
  readonly file: FileBlob;
}

/** Each report costs a connection at each level, so the pause grows while nothing changes. */
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2_000;
/** A new leader knows nothing of the restart, and replaces instances after ten seconds. */
const RENEWAL_MS = 2_000;

const UNANSWERED: readonly ErrorCode[] = ['unreachable', 'unavailable', 'not_leading', 'no_quorum'];

export async function upgradeNode(
  client: UpgradeClient,
  node: UpgradedNode,
  sent: SentPackage,
  onReport: (report: UpgradeReport) => void,
): Promise<UpgradeOutcome> {
  const upgrade = new NodeUpgrade(sent);
  const send = (step: UpgradeOrder['step']) =>
    client.send(node.cluster, node.name, { step, version: sent.version, package: sent.file });
  let renewal: NodeJS.Timeout | undefined;
  let move: UpgradeMove = { type: 'order', step: 'report' };
  try {
    for (let pauseMs = FIRST_PAUSE_MS; move.type === 'order'; ) {
      if (upgrade.isRestarting && renewal === undefined) {
        await announceRestart(client, node);
        renewal = setInterval(() => void announceRestart(client, node), RENEWAL_MS);
      }
      try {
        const report = await send(move.step);
        onReport(report);
        move = upgrade.reported(report, performance.now());
      } catch (error) {
        move = moveAfter(error, upgrade);
      }
      const isWaiting = move.type === 'order' && move.step === 'report';
      if (isWaiting) await delay(pauseMs);
      pauseMs = isWaiting ? Math.min(pauseMs * 1.3, LONGEST_PAUSE_MS) : FIRST_PAUSE_MS;
    }
    // The orchestrator records the failure when it passes this on.
    if (move.type === 'failed') await send('cancel').catch(() => undefined);
    return move;
  } finally {
    clearInterval(renewal);
  }
}

function moveAfter(error: unknown, upgrade: NodeUpgrade): UpgradeMove {
  if (!(error instanceof CodedError)) throw error;
  if (UNANSWERED.includes(error.code)) return upgrade.unanswered(error.message, performance.now());
  if (error.code === 'not_found' && !upgrade.isRestarting)
    return { type: 'passedOver', reason: 'its release knows no upgrades; install one by hand' };
  return { type: 'failed', reason: error.message };
}

/**
 * Without a replica, its cluster may be silent at the parent. A failure does no harm: the call is
 * repeated.
 */
async function announceRestart(client: UpgradeClient, node: UpgradedNode): Promise<void> {
  const { cluster, isReplica, name } = node;
  const clusterName = isReplica ? cluster.at(-1) : undefined;
  await Promise.allSettled([
    client.expectRestart(cluster, name),
    clusterName && client.expectRestart(cluster.slice(0, -1), clusterName),
  ]);
}
