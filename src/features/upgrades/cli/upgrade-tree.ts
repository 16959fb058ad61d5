/** Upgrades all nodes below an orchestrator, and prints a line for each (ADR 0035). */

import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { type ProgressDisplay, showProgress } from '../../../cli/output/progress.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { UpgradeOutcome } from '../core/node-upgrade.ts';
import { type NodeToUpgrade, sequenceNodes, UpgradeSchedule } from '../core/schedule.ts';
import type { UpgradeReport } from '../core/schema.ts';
import { survey } from './survey.ts';
import { UpgradeClient } from './upgrade-client.ts';
import { type SentRelease, upgradeNode } from './upgrade-node.ts';

export class TreeUpgrade {
  readonly #shell: Shell;
  readonly #client: UpgradeClient;
  readonly #top: ClusterPath;
  readonly #release: SentRelease;
  /** The current activity of each node that is being upgraded. */
  readonly #activities = new Map<NodeToUpgrade, string>();
  readonly #counts = { upgraded: 0, unchanged: 0, passedOver: 0, failed: 0 };
  /** The paths of the nodes that have pinned no key, or another one than that of this upgrade. */
  readonly #unpinned = new Set<string>();
  #progress: ProgressDisplay | null = null;

  constructor(shell: Shell, transport: ApiTransport, sent: SentRelease) {
    this.#shell = shell;
    this.#client = new UpgradeClient(transport);
    this.#top = transport.cluster;
    this.#release = sent;
  }

  /** Runs the upgrade. Throws `Exit` unless all nodes end up on the new version. */
  async run(maxParallel: number): Promise<void> {
    const tree = await survey(this.#client, this.#top, (path, reason) =>
      this.#ended(path, { type: 'passedOver', reason }),
    );
    const schedule = new UpgradeSchedule(sequenceNodes(tree), maxParallel);
    const running = new Set<Promise<void>>();
    try {
      for (;;) {
        const node = this.#counts.failed === 0 ? schedule.take() : null;
        if (node !== null) {
          const work = this.#upgrade(node, schedule).finally(() => running.delete(work));
          running.add(work);
        } else if (running.size > 0) await Promise.race(running);
        else break;
      }
    } finally {
      await Promise.allSettled(running);
      this.#progress?.end();
    }
    this.#summarise(schedule.waiting.length);
  }

  async #upgrade(node: NodeToUpgrade, schedule: UpgradeSchedule): Promise<void> {
    const outcome = await upgradeNode(this.#client, node, this.#release, (report) => {
      this.#activities.set(node, activityOf(report, this.#release));
      if (this.#release.key && report.key !== this.#release.key)
        this.#unpinned.add([...node.cluster, node.name].join('/'));
      this.#showActivities();
    });
    this.#activities.delete(node);
    schedule.ended(node, outcome.type === 'upgraded');
    this.#ended([...node.cluster, node.name], outcome);
  }

  #showActivities(): void {
    this.#progress ??= showProgress(this.#shell.stderr, () => {
      const summary = [...this.#activities]
        .map(([{ cluster, name }, activity]) => `${[...cluster, name].join('/')} ${activity}`)
        .join(', ');
      return { outline: summary, summary, obstacles: [] };
    });
    this.#progress.changed();
  }

  #ended(path: ClusterPath, outcome: UpgradeOutcome): void {
    this.#progress?.end();
    this.#progress = null;
    this.#counts[outcome.type] += 1;
    const line = `${path.join('/')}: ${describe(outcome, this.#release.version)}`;
    this.#shell.stdout.write(`${printable(line)}\n`);
  }

  #summarise(notTried: number): void {
    const { failed, passedOver, unchanged, upgraded } = this.#counts;
    const counts = {
      upgraded,
      unchanged,
      skipped: passedOver,
      failed,
      'not tried': notTried,
    };
    const parts = Object.entries(counts).flatMap(([what, n]) => (n > 0 ? `${n} ${what}` : []));
    this.#shell.stdout.write(`${parts.join(', ')}\n`);
    if (this.#unpinned.size > 0)
      this.#shell.stderr.write(
        printable(`warning: this key is not pinned on ${listNames([...this.#unpinned])}\n`),
      );
    if (failed + passedOver === 0) return;
    const cause = failed > 0 ? 'the upgrade has stopped' : 'some nodes were skipped';
    this.#shell.stderr.write(
      `error: ${cause}\n  hint: fix the cause, then run the upgrade again\n`,
    );
    throw new Exit('failed');
  }
}

function activityOf(report: UpgradeReport, { version }: SentRelease): string {
  const { phase, receivedBytes } = report;
  if (phase === 'preparing') return `has received ${readableBytes(receivedBytes)}`;
  if (report.version === version) return `reports ${version}`;
  return phase === 'idle' || phase === 'failed' ? `runs ${report.version}` : 'restarts';
}

function describe(outcome: UpgradeOutcome, version: string): string {
  switch (outcome.type) {
    case 'upgraded':
      return `upgraded ${outcome.from && `from ${outcome.from} `}to ${version}`;
    case 'unchanged':
      return `already has ${version}`;
    case 'passedOver':
      return `skipped: ${outcome.reason}`;
    case 'failed':
      return `failed: ${outcome.reason}`;
    default:
      return unreachable(outcome);
  }
}
