/** What an agent does for its node, for `tendril pair`, and for the other box. */
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { hashSecret } from '../../../../adapters/tls/token-secret.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { isNewer } from '../../../../core/base/versions.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { pairLimits } from '../../core/limits.ts';
import { formatSize } from '../../core/obstacles.ts';
import { isComplete, isOpen } from '../../core/rules.ts';
import type { PairResponse, PairView } from '../../core/schema.ts';
import { statusOf } from '../../core/status.ts';
import type { AgentCalls, AgentState } from '../agent-client.ts';
import { respond } from '../lines.ts';
import { FAILURE_FILE, readFailure } from '../paths.ts';
import type { BoxAgent } from './agent.ts';
import type { Welcome } from './join.ts';
import { isAnswered } from './network.ts';
import type { PeerRequest } from './partner-link.ts';
import { followNode, packVersion } from './programs.ts';
import { formatPairToken, newSecret, type PairBox, type PairFile } from './record.ts';
import { problemOf, run } from './run.ts';

const WATCH_MS = 60_000;
/** A switch that has not begun by then is given up, so that it cannot surprise anyone later. */
const SWITCH_MS = 30_000;
const UPGRADE_MS = 10 * 60_000;

type Handlers = {
  readonly [Type in keyof AgentCalls]: (
    request: Parameters<AgentCalls[Type]>[0],
  ) => ReturnType<AgentCalls[Type]> | Promise<ReturnType<AgentCalls[Type]>>;
};

export interface RequestsComponents {
  readonly agent: BoxAgent;
  readonly clock: Clock;
  readonly file: PairFile;
  readonly logger: Logger;
  readonly software: string;
}

function refuse(problem: string): never {
  throw new CodedError('conflict', problem);
}

export class AgentRequests {
  /** Set when the active box has ended the pair. */
  isLeaving = false;
  readonly #components: RequestsComponents;
  #witnessProblem = '';

  constructor(components: RequestsComponents) {
    this.#components = components;
  }

  readonly local: Handlers = {
    watch: async ({ known }) => {
      const { agent, clock } = this.#components;
      agent.node.heard();
      await agent.rounds.waitUntil(clock, WATCH_MS, () => !isEqual(known, this.#readState()));
      return this.#readState();
    },
    started: async ({ software }) => {
      const { agent, file, software: running } = this.#components;
      agent.nodeSoftware = software;
      if (!file.current.setup) await followNode(file.current.settings.directory, running);
    },
    witnessed: async ({ parent, witness }) => {
      const { agent, file } = this.#components;
      if (!isEqual(parent, file.current.parent)) await file.change({ parent });
      [agent.witness, this.#witnessProblem] = [witness, ''];
    },
    unwitnessed: ({ problem }) => {
      [this.#components.agent.witness, this.#witnessProblem] = [null, problem];
    },
    quiet: () => this.#components.agent.node.instancesStopped(),
    status: () => this.#describe(),
    invite: () => this.#invite(),
    configure: ({ offline }) => {
      const { file } = this.#components;
      return file.change({ settings: { ...file.current.settings, offline } });
    },
    switch: () => this.switch(),
    unpair: () => this.#unpair(),
    discard: async () => {
      if (this.#requireIdle().state !== 'diverged') refuse('the copies have not diverged');
      await this.#components.agent.peer.request({ type: 'discard' });
    },
    takeOver: () => this.#takeOver(),
    upgradeStandby: ({ version }) => this.#upgradeStandby(version),
    rebootStandby: ({ uptimeMs }) => this.#rebootStandby(uptimeMs),
  };

  servePeer(request: Exclude<PeerRequest, { type: 'reports' }>, socket: Socket): void {
    const { agent, file } = this.#components;
    if (request.type === 'program') {
      packVersion(file.current.settings.directory, request.version).pipe(socket);
      return;
    }
    void respond(socket, async () => {
      if (request.type === 'join') return this.#admit(request.box);
      const { mirror, peer, self, term } = agent.facts();
      if (mirror.isPrimary || term.active === self || !peer) refuse('the other box is no standby');
      if (request.type === 'reboot') return run('/sbin/reboot');
      if (request.type === 'discard') return agent.mirror.discard(peer.id);
      if (request.type === 'upgrade') agent.orderedVersion = request.version;
      // Only a connection shows that the copies have not diverged (pairs/keep-diverged).
      else if (mirror.link === 'connected') this.isLeaving = true;
      else refuse('it may have data that the active box lacks');
      return null;
    });
  }

  /** Begins a planned switch, or throws why there can be none. */
  switch(): void {
    const { agent, clock } = this.#components;
    const { problem, state } = this.#requireIdle();
    if (state !== 'mirrored' || !agent.facts().peer?.canServe)
      refuse(`the site is ${state}: ${problem}`);
    agent.intent = 'switch';
    const giveUp = () => {
      if (agent.intent !== 'switch') return;
      if (agent.isDemoting) return void clock.startTimer(SWITCH_MS, giveUp);
      agent.intent = 'serve';
      writeFileSync(FAILURE_FILE, `the switch was given up: ${this.#view().problem}`);
    };
    clock.startTimer(SWITCH_MS, giveUp);
  }

  #view(): PairView {
    const { agent, file } = this.#components;
    const { partner, self, settings, setup } = file.current;
    const facts = agent.latest;
    const { isDiverged, peerDisk, percent } = facts.mirror;
    const report = facts.term.active === self.id ? agent.peer.report : null;
    const status = statusOf({
      ...facts,
      names: { own: self.name, partner: partner?.name ?? null },
      peerDisk,
      isDiverged,
      standbyProblem: report ? agent.obstacleOf(report) || report.callProblem : '',
      witnessProblem: this.#witnessProblem,
    });
    const operations = {
      serve: undefined,
      stop: undefined,
      switch: 'switching',
      unpair: 'unpairing',
    } as const;
    const operation = setup ? 'pairing' : operations[agent.intent];
    const { address, bytes, offline } = settings;
    return {
      ...status,
      address,
      bytes,
      offline,
      ...(operation && { operation }),
      ...(percent !== undefined && { percent }),
    };
  }

  #describe(): PairResponse {
    return { pair: this.#view(), box: this.#components.file.current.self.id, ...readFailure() };
  }

  #readState(): AgentState {
    const { agent, file } = this.#components;
    const { active, problem, standby, state, takeover } = this.#view();
    const status = { state, active, standby, takeover, problem };
    return {
      status,
      secretHash: hashSecret(file.current.secret),
      wantsQuiet: agent.node.wantsQuiet,
    };
  }

  #requireIdle(): PairView {
    const view = this.#view();
    if (view.operation) refuse(`the site is ${view.operation}`);
    rmSync(FAILURE_FILE, { force: true });
    return view;
  }

  /** The present partner stays one until another box uses the token. */
  async #invite(): Promise<string> {
    const { agent, clock, file } = this.#components;
    const { standby } = this.#requireIdle();
    if (agent.peer.report) refuse(`${standby} is still its partner; switch that box off first`);
    const invitation = { secret: newSecret(), untilMs: clock.nowMs() + pairLimits.pairTokenMs };
    await file.change({ invitation });
    const { self, settings } = file.current;
    return formatPairToken({ secret: invitation.secret, box: self.id, settings });
  }

  /** The token works until the new box has reported once, so that it can repeat a lost join. */
  async #admit(box: PairBox): Promise<Welcome> {
    const { agent, file, logger } = this.#components;
    const { partner, self, term } = file.current;
    if (term.active !== self.id || isOpen(term) || agent.peer.report)
      refuse('the other box is not running alone');
    if (partner) await agent.mirror.disconnect(partner.id);
    await file.change({ partner: box, secret: newSecret() });
    agent.peer.forget();
    agent.mirror.forgetDivergence();
    agent.witness = null;
    logger.info({ partner: box.name }, 'a new partner has joined');
    return { partner: self, secret: file.current.secret, term };
  }

  #unpair(): void {
    const { agent, file } = this.#components;
    const { directory } = file.current.settings;
    this.#requireIdle();
    const [mirror, disk] = [statfsSync(directory), statfsSync(dirname(directory))];
    const needed = (mirror.blocks - mirror.bfree) * mirror.bsize + pairLimits.pairSpareBytes;
    if (disk.bavail * disk.bsize < needed)
      refuse(`the disk of ${dirname(directory)} needs ${formatSize(needed)} free for the data`);
    agent.intent = 'unpair';
  }

  async #takeOver(): Promise<void> {
    const { agent, file } = this.#components;
    const { lan, settings } = file.current;
    const isTaken = await isAnswered(lan, settings.address);
    const { mirror, peer } = agent.facts();
    if (mirror.isPrimary && !mirror.isFrozen) refuse('this box is active already');
    if (!isComplete(mirror.disk))
      refuse(
        `this box has no whole copy: ${mirror.disk === 'failed' ? 'its disk has failed' : 'a resync was interrupted'}`,
      );
    if (peer?.hasGoodDisk || mirror.isPeerPrimary)
      refuse('the other box is running; switch it off first');
    if (isTaken) refuse(`another machine has ${settings.address}; switch the other box off first`);
    await agent.force();
  }

  async #upgradeStandby(version: string): Promise<void> {
    const { agent, clock, file } = this.#components;
    const earlier = agent.peer.report?.upgradeFailure;
    if (!agent.peer.report) return; // it fetches the version when it returns
    const isUpgraded = () => !isNewer(version, agent.peer.report?.software ?? '0.0.0');
    const findFailure = () => {
      const failure = agent.peer.report?.upgradeFailure;
      return failure?.version === version && !isEqual(failure, earlier)
        ? failure.problem
        : undefined;
    };
    if (!isUpgraded()) await agent.peer.request({ type: 'upgrade', version });
    await agent.rounds.waitUntil(clock, UPGRADE_MS, () => isUpgraded() || !!findFailure());
    if (!isUpgraded())
      refuse(
        `on the standby ${file.current.partner?.name}: ${findFailure() ?? 'it has not come back'}`,
      );
  }

  async #rebootStandby(uptimeMs: number): Promise<string | null> {
    const { agent, clock, logger } = this.#components;
    const { bootedAtMs, heardAtMs, report } = agent.peer;
    const { standby, state } = this.#view();
    const beganAtMs = clock.elapsedMs() - uptimeMs;
    // Without a standby, the box reboots like a single one.
    if ((!report && heardAtMs < beganAtMs) || state === 'diverged') return null;
    if (state !== 'mirrored' || !agent.facts().peer?.canServe) return `the standby ${standby}`;
    if (bootedAtMs > beganAtMs) return null;
    await agent.peer
      .request({ type: 'reboot' })
      .catch((error: unknown) => logger.warn({ problem: problemOf(error) }, 'cannot reboot'));
    return `the standby ${standby}`;
  }
}
