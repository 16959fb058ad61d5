/** Upgrades all nodes below an orchestrator, and prints a line for each (ADR 0045). */

import type { ApiTransport } from '../../../cli/api/transport.ts';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { type ProgressDisplay, showProgress } from '../../../cli/output/progress.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { must, unreachable } from '../../../core/base/assert.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { MachineHold } from '../../../core/model/rollouts/maintenance.ts';
import type { SiteAttempt, WavePass } from '../../../services/maintenance/cli/command-waves.ts';
import {
  type FleetMaintenance,
  isOutage,
  isWithin,
} from '../../../services/maintenance/cli/fleet-maintenance.ts';
import type { UpgradeOutcome } from '../core/node-upgrade.ts';
import { type NodeToUpgrade, sequenceNodes, UpgradeSchedule } from '../core/schedule.ts';
import type { UpgradeReport } from '../core/schema.ts';
import { GroupConversion, type GroupObstacle } from './group-conversion.ts';
import { type OnSkipped, survey } from './survey.ts';
import { UpgradeClient } from './upgrade-client.ts';
import { type SentRelease, upgradeNode } from './upgrade-node.ts';

interface TreeUpgradeComponents {
  readonly shell: Shell;
  readonly transport: ApiTransport;
  readonly fleet: FleetMaintenance;
  /** Writes a backup of an orchestrator, and resolves with lines that describe it. */
  readonly backUp: (cluster: ClusterPath) => Promise<readonly string[]>;
}

interface TreeUpgradeInit {
  readonly maxParallel: number;
  readonly now?: boolean;
}

const UNRELEASED = { reason: 'waiting for its wave' };

export class TreeUpgrade {
  readonly #shell: Shell;
  readonly #client: UpgradeClient;
  readonly #fleet: FleetMaintenance;
  readonly #groups: GroupConversion;
  readonly #top: ClusterPath;
  readonly #release: SentRelease;
  readonly #init: TreeUpgradeInit;
  /** The current activity of each node that is being upgraded. */
  readonly #activities = new Map<NodeToUpgrade, string>();
  /** The latest outcome of each node, and of each site that was skipped as a whole, by path. */
  readonly #outcomes = new Map<string, UpgradeOutcome>();
  /** The paths of the nodes that have pinned no key, or another one than that of this upgrade. */
  readonly #unpinned = new Set<string>();
  /** The sites at which a node had to wait in the latest attempt. */
  readonly #held = new Map<string, MachineHold>();
  /** The paths of the orchestrators that have several replicas. */
  readonly #replicated = new Set<string>();
  readonly #uptimesMs = new Map<string, number>();
  #progress: ProgressDisplay | null = null;

  constructor(components: TreeUpgradeComponents, sent: SentRelease, init: TreeUpgradeInit) {
    this.#shell = components.shell;
    this.#client = new UpgradeClient(components.transport);
    this.#fleet = components.fleet;
    this.#top = components.transport.cluster;
    this.#release = sent;
    this.#init = init;
    const { backUp, fleet } = components;
    const ordered = must([...sent.packages.values()][0], 'a package');
    this.#groups = new GroupConversion(
      {
        client: this.#client,
        sleep: (ms) => fleet.sleep(ms),
        upgrade: (node, hold) => this.#upgrade(node, hold),
        backUp: async (cluster) => {
          for (const line of await backUp(cluster))
            this.#say(`${cluster.join('/') || 'the root'}: ${line}`);
        },
      },
      ordered,
    );
  }

  /** Runs the upgrade. Throws `Exit` unless all nodes end up on the new version. */
  async run(): Promise<void> {
    const fleet = this.#fleet;
    const nodes = await this.#survey();
    const sites = new Set(nodes.map(siteOf));
    if (fleet.hasWaves) {
      // An offline site still belongs to its wave.
      for (const { name } of await fleet.listSites()) sites.add(name);
      await this.#schedule(
        nodes,
        () => false,
        (node) => this.#upgrade(node, UNRELEASED),
      );
    }
    const halt = await fleet.run([...sites], (pass) => this.#attempt(pass));
    const { length: notTried } = nodes.filter((node) => !this.#outcomes.has(pathOf(node)));
    this.#summarise(notTried);
    if (halt) fleet.fail(halt);
    if (this.#count('upgraded') + this.#count('unchanged') === this.#outcomes.size + notTried)
      return;
    const reason = `some nodes ${this.#count('failed') > 0 ? 'have failed' : 'were skipped'}`;
    fleet.fail({ reason, hint: 'fix the cause, then run the upgrade again' });
  }

  async #survey(isWanted?: (cluster: ClusterPath) => boolean): Promise<NodeToUpgrade[]> {
    const skip: OnSkipped = (path, reason) =>
      this.#ended(path.join('/'), { type: 'passedOver', reason });
    const client = {
      members: async (path: ClusterPath) => {
        const members = await this.#client.members(path);
        if (members.replicas.length > 1) this.#replicated.add(path.join('/'));
        return members;
      },
      isLeftBehind: this.#groups.isLeftBehind.bind(this.#groups),
    };
    const nodes = sequenceNodes(await survey(client, this.#top, skip, isWanted));
    for (const node of nodes) this.#outcomes.delete(siteOf(node));
    return nodes;
  }

  async #attempt({ isHalted, record, sites }: WavePass): Promise<void> {
    const isOnTheWay = (path: ClusterPath) => sites.some((one) => isWithin(one, path.join('/')));
    const found = await this.#survey(isOnTheWay).catch((error: unknown) => {
      if (!isOutage(error)) throw error;
      const hold = { reason: 'waiting for the orchestrator to respond' };
      for (const site of sites) record(site, { type: 'pending', hold });
      return [];
    });
    for (const site of sites) this.#held.delete(site);
    const nodes = found.filter((node) => sites.includes(siteOf(node)));
    const judge = (site: string) => this.#judgeSite(nodes.filter((one) => siteOf(one) === site));
    const failed = new Set<string>();
    /** For each group whose turn has come: why its replicas may not restart, if they may not. */
    const obstacles = new Map<string, GroupObstacle | null>();
    await this.#schedule(nodes, isHalted, async (node) => {
      if (failed.has(siteOf(node))) return null;
      const hold = this.#findHoldBelow(node);
      const isInGroup = node.isReplica && this.#replicated.has(siteOf(node));
      if (isInGroup && !hold && !obstacles.has(siteOf(node)))
        obstacles.set(siteOf(node), await this.#groups.convert(node.cluster));
      const obstacle = obstacles.get(siteOf(node));
      if (obstacle)
        this.#ended(pathOf({ ...node, name: obstacle.replica ?? node.name }), obstacle.outcome);
      const outcome = obstacle?.outcome ?? (await this.#upgrade(node, hold));
      if (outcome.type === 'staged') this.#held.set(siteOf(node), outcome.hold);
      if (outcome.type === 'failed') {
        failed.add(siteOf(node));
        record(siteOf(node), outcome);
      }
      return outcome;
    });
    for (const site of failed) this.#held.delete(site);
    for (const site of new Set(nodes.map(siteOf))) if (!failed.has(site)) record(site, judge(site));
  }

  #judgeSite(nodes: readonly NodeToUpgrade[]): SiteAttempt {
    const agesMs: number[] = [];
    for (const path of nodes.map(pathOf)) {
      const outcome = this.#outcomes.get(path);
      if (outcome?.type === 'staged') return { type: 'pending', hold: outcome.hold };
      if (outcome?.type !== 'upgraded' && outcome?.type !== 'unchanged')
        return { type: 'unavailable' };
      agesMs.push(this.#uptimesMs.get(path) ?? 0);
    }
    return { type: 'succeeded', ageMs: Math.min(...agesMs) };
  }

  /** A replica waits for the windows of the nodes below it (upgrade/replicas-restart-last). */
  #findHoldBelow(node: NodeToUpgrade): MachineHold | undefined {
    const waiting = [...this.#held].flatMap(([path, hold]) =>
      node.isReplica && isWithin(path, siteOf(node)) ? hold : [],
    );

    if (waiting.length === 0) return undefined;
    const untilMs = Math.max(...waiting.map((hold) => hold.untilMs ?? 0)) || undefined;
    return { reason: 'waiting for the nodes below it', untilMs };
  }

  async #schedule(
    nodes: readonly NodeToUpgrade[],
    isHalted: () => boolean,
    upgrade: (node: NodeToUpgrade) => Promise<UpgradeOutcome | null>,
  ): Promise<void> {
    const schedule = new UpgradeSchedule(nodes, this.#init.maxParallel);
    const running = new Set<Promise<void>>();
    try {
      for (;;) {
        const node = isHalted() ? null : schedule.take();
        if (node !== null) {
          const work = upgrade(node)
            .then((end) => schedule.ended(node, end?.type === 'upgraded' || end?.type === 'staged'))
            .finally(() => running.delete(work));
          running.add(work);
        } else if (running.size > 0) await Promise.race(running);
        else break;
      }
    } finally {
      await Promise.allSettled(running);
      this.#progress?.end();
    }
  }

  async #upgrade(node: NodeToUpgrade, hold: MachineHold | undefined): Promise<UpgradeOutcome> {
    const path = pathOf(node);
    const onReport = (report: UpgradeReport) => {
      this.#activities.set(node, activityOf(report, this.#release));
      this.#uptimesMs.set(path, report.uptimeMs ?? 0);
      if (this.#release.key && report.key !== this.#release.key) this.#unpinned.add(path);
      this.#showActivities();
    };
    const options = { hold, isNow: this.#init.now, onReport };
    const outcome = await upgradeNode(this.#client, node, this.#release, options);
    this.#activities.delete(node);
    this.#ended(path, outcome);
    return outcome;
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

  #ended(path: string, outcome: UpgradeOutcome): void {
    this.#endProgress();
    const before = this.#outcomes.get(path)?.type;
    if (before === 'upgraded' && outcome.type === 'unchanged') return;
    this.#outcomes.set(path, outcome);
    if (before !== outcome.type) this.#say(`${path}: ${describe(outcome, this.#release.version)}`);
  }

  #say(line: string): void {
    this.#endProgress();
    this.#shell.stdout.write(`${printable(line)}\n`);
  }

  #endProgress(): void {
    this.#progress?.end();
    this.#progress = null;
  }

  #count(type: UpgradeOutcome['type']): number {
    return [...this.#outcomes.values()].filter((outcome) => outcome.type === type).length;
  }

  #summarise(notTried: number): void {
    const counts = {
      upgraded: this.#count('upgraded'),
      unchanged: this.#count('unchanged'),
      staged: this.#count('staged'),
      skipped: this.#count('passedOver'),
      failed: this.#count('failed'),
      'not tried': notTried,
    };
    const parts = Object.entries(counts).flatMap(([what, n]) => (n > 0 ? `${n} ${what}` : []));
    this.#shell.stdout.write(`${parts.join(', ')}\n`);
    if (this.#unpinned.size > 0)
      this.#shell.stderr.write(
        printable(`warning: this key is not pinned on ${listNames([...this.#unpinned])}\n`),
      );
  }
}

function siteOf({ cluster }: NodeToUpgrade): string {
  return cluster.join('/');
}

function pathOf({ cluster, name }: NodeToUpgrade): string {
  return [...cluster, name].join('/');
}

function activityOf(report: UpgradeReport, { version }: SentRelease): string {
  const { phase, receivedBytes } = report;
  if (phase === 'preparing') return `has received ${readableBytes(receivedBytes)}`;
  if (report.version === version) return `reports ${version}`;
  if (phase === 'prepared') return 'has the package';
  return phase === 'idle' || phase === 'failed' ? `runs ${report.version}` : 'restarts';
}

function describe(outcome: UpgradeOutcome, version: string): string {
  switch (outcome.type) {
    case 'upgraded':
      return `upgraded ${outcome.from && `from ${outcome.from} `}to ${version}`;
    case 'unchanged':
      return `already has ${version}`;
    case 'staged':
      return `staged ${version}`;
    case 'passedOver':
      return `skipped: ${outcome.reason}`;
    case 'failed':
      return `failed: ${outcome.reason}`;
    default:
      return unreachable(outcome);
  }
}
