/** The agent of a box: reads the facts, asks the rules for the next step, and takes it. */
import { writeFileSync } from 'node:fs';
import { Condition } from '../../../../async/condition.ts';
import { unreachable } from '../../../../core/base/assert.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { isNewer } from '../../../../core/base/versions.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import {
  type Arbiter,
  type BoxFacts,
  type BoxStep,
  forceTerm,
  isInDoubt,
  isOpen,
  nextStep,
  outranks,
  reportOf,
  type Term,
} from '../../core/rules.ts';
import { homeOf } from '../paths.ts';
import { Arbitration } from './arbitration.ts';
import { Mirror, type MirrorReading } from './mirror.ts';
import { BoxNetwork, hasCarrier, isAnswered } from './network.ts';
import { type AgentReport, PartnerLink, type PartnerLinkComponents } from './partner-link.ts';
import type { PairFile } from './record.ts';
import { problemOf, succeeds } from './run.ts';
import { mountMirror, SupervisedNode, unmountMirror } from './supervised-node.ts';
import { Watchdog } from './watchdog.ts';

const POLL_MS = 250;
const RETRY_MS = 1_000;
/** Diverged copies refuse each connection at once. */
const CONNECT_MS = 3_000;
const UPKEEP_MS = 2_000;
const ANNOUNCE_MS = 30_000;
const ATTACH_MS = 60_000;
/** The active box asks at once, so that it keeps its role if only the link has failed. */
const STANDBY_WAIT_MS = 1_000;
/**
 * After a start, a box gives its partner this long to boot, and then DRBD this long to connect. A
 * disk that failed just before a power cut has missed writes, which only DRBD's handshake shows.
 */
const BOOT_WAIT_MS = 60_000;
const LINK_WAIT_MS = 15_000;
/** A box that wins within this time starts at once, although a hung one may have the address. */
const PROMPT_MS = 15_000;
/** A reset does not wait for longer than this for a disk that may be dead. */
const RESET_MS = 5_000;

export interface BoxComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly file: PairFile;
  readonly serve: PartnerLinkComponents['serve'];
}

export interface BoxAgentInit {
  readonly software: string;
  /** The arguments of the node. */
  readonly words: readonly string[];
}

export interface AgentFacts extends BoxFacts {
  readonly mirror: MirrorReading;
}

export class BoxAgent {
  readonly mirror: Mirror;
  readonly network: BoxNetwork;
  readonly node: SupervisedNode;
  readonly peer: PartnerLink;
  readonly arbitration: Arbitration;
  readonly watchdog = new Watchdog();
  /** Notified after each round. */
  readonly rounds = new Condition();
  /** `unpair` keeps the term owned, like `stop`, while the site continues. */
  intent: BoxFacts['intent'] | 'unpair' = 'serve';
  /** The id of the parent's witness, while the active box's uplink works. */
  witness: string | null = null;
  /** The version that the standby needs in order to take over. */
  nodeSoftware: string;
  /** A version that the active box wants this standby to try before its node does. */
  orderedVersion: string | null = null;
  upgradeFailure: AgentReport['upgradeFailure'];
  isDemoting = false;
  /** The facts of the current round. */
  latest: AgentFacts;
  readonly #components: BoxComponents;
  readonly #init: BoxAgentInit;
  readonly #wake = new Condition();
  /** When each periodic action was last taken. */
  readonly #takenAtMs = new Map<string, number>();
  /** When the mirror has had its chance to connect since the start. */
  #patientUntilMs: number;
  #doubtSinceMs: number | null = null;
  /** Whether the term is from before this process. */
  #isRestarted = true;
  /** Until when this box may start without asking whether another has the floating address. */
  #isFreeUntilMs = 0;
  #mounting: Promise<void> | null = null;
  #isMounted = false;
  #loggedProblem = '';

  constructor(components: BoxComponents, init: BoxAgentInit) {
    const { clock, file, logger, serve } = components;
    const record = () => file.current;
    const wake = () => this.wake();
    this.#components = components;
    this.#init = init;
    this.#patientUntilMs = clock.elapsedMs() + BOOT_WAIT_MS;
    this.nodeSoftware = init.software;
    this.mirror = new Mirror(file.current);
    this.network = new BoxNetwork(record);
    const onChange = () => this.rounds.notifyAll();
    this.node = new SupervisedNode({ clock, logger, record, onChange }, init.words);
    this.arbitration = new Arbitration({ clock, logger, record, wake, force: () => this.force() });
    const report = () => this.#report();
    this.peer = new PartnerLink({ clock, record, report, onReport: () => this.#heard(), serve });
    this.latest = this.facts();
  }

  wake(): void {
    this.#wake.notifyAll();
  }

  /** Follows the rules until `isDone`. Failed steps are logged and retried. */
  async runUntil(isDone: (facts: AgentFacts) => boolean): Promise<void> {
    const { clock, logger } = this.#components;
    for (;;) {
      const facts = this.facts();
      this.latest = facts;
      this.peer.send();
      this.rounds.notifyAll();
      const isOver = isDone(facts);
      // In an owned term, no other box could take over after a reset.
      this.watchdog.feed(!isOver && facts.mirror.isPrimary && isOpen(facts.term));
      if (isOver) return;
      let waitMs = POLL_MS;
      try {
        const step = nextStep(facts);
        if (step && (await this.#take(step, facts))) waitMs = 0;
        else await this.#keepUp(facts);
        this.#loggedProblem = '';
      } catch (error) {
        const problem = problemOf(error);
        if (problem !== this.#loggedProblem)
          logger.warn({ problem }, 'a step has failed; retrying');
        [this.#loggedProblem, waitMs] = [problem, RETRY_MS];
      }
      if (waitMs > 0) await this.#wake.wait(clock, waitMs);
    }
  }

  facts(): AgentFacts {
    const { clock, file } = this.#components;
    const { lan, partner, self, term } = file.current;
    const [mirror, report, nowMs] = [this.mirror.read(), this.peer.report, clock.elapsedMs()];
    this.#doubtSinceMs = isInDoubt({ mirror, term }) ? (this.#doubtSinceMs ?? nowMs) : null;
    const doubtMs = nowMs - (this.#doubtSinceMs ?? nowMs);
    const patienceMs = mirror.link === 'connected' ? 0 : report ? LINK_WAIT_MS : BOOT_WAIT_MS;
    this.#patientUntilMs = Math.min(this.#patientUntilMs, nowMs + patienceMs);
    // A box whose disk hangs may keep repeating its last report.
    const hasGoodDisk = report?.hasGoodDisk === true && mirror.peerDisk !== 'failed';
    const canServe = report !== null && this.obstacleOf(report) === '';
    // Over a direct cable, the mirror still works when the tills can no longer reach this box.
    const isCutOff = canServe && term.active === self.id && !hasCarrier(lan);
    return {
      self: self.id,
      term,
      mirror,
      peer: report && partner && { ...report, id: partner.id, canServe, hasGoodDisk },
      reachable: this.#findArbiter(report),
      intent: this.intent === 'unpair' ? 'serve' : isCutOff ? 'switch' : this.intent,
      hadGap:
        this.#isRestarted || (term.arbiter.type === 'router' && this.arbitration.router.hadGap),
      request: this.arbitration.request,
      hasWaited:
        mirror.isPrimary ||
        (nowMs >= this.#patientUntilMs && (!isOpen(term) || doubtMs >= STANDBY_WAIT_MS)),
    };
  }

  /** Why the other box could not take over, as the rest of a sentence about it. */
  obstacleOf({ obstacle, software }: AgentReport): string {
    const isOlder = isNewer(this.nodeSoftware, software);
    return obstacle || (isOlder ? `has Tendril ${software}, and needs ${this.nodeSoftware}` : '');
  }

  /** Makes this box the owner on a person's word. */
  async force(): Promise<void> {
    const { file, logger } = this.#components;
    logger.warn({}, 'taking over, as a person has ordered');
    await this.#record(forceTerm(file.current.term, file.current.self.id));
    this.wake();
  }

  /** Stops the site on this box. If something still holds the mirror, only a reset frees it. */
  async demote(): Promise<void> {
    const { file, logger } = this.#components;
    this.isDemoting = true;
    await this.#mounting;
    this.#isMounted = false;
    try {
      await this.node.stopEverything();
      await this.network.setFloating(false);
      await unmountMirror(file.current.settings.directory);
      await this.mirror.demote();
    } catch (error) {
      logger.error({ problem: problemOf(error) }, 'cannot release the mirror');
      await succeeds('sync');
      await this.#reset();
    }
    this.isDemoting = false;
  }

  failUpgrade(version: string, problem: string): void {
    const { clock, logger } = this.#components;
    logger.warn({ problem }, 'upgrade failed');
    this.upgradeFailure = { version, problem, atMs: clock.nowMs() };
  }

  /** Call this after the mirror may have been unmounted by other means. */
  forgetMount(): void {
    this.#isMounted = false;
  }

  /** The loop may hang or fail on a dead disk, so a box that has lost is reset from here too. */
  #heard(): void {
    const { self, term } = this.#components.file.current;
    const heard = this.peer.report?.term;
    if (heard && heard.active !== self.id && outranks(heard, term) && this.mirror.read().isPrimary)
      this.#components.clock.startTimer(RESET_MS, resetMachine);
    this.wake();
  }

  #findArbiter(report: AgentReport | null): Arbiter {
    const { offline } = this.#components.file.current.settings;
    if (this.intent === 'unpair') return { type: 'active' };
    if (this.witness !== null) return { type: 'parent', witness: this.witness };
    const bothSeeRouter = this.arbitration.router.isSeen && report?.seesRouter;
    return { type: offline === 'router' && bothSeeRouter ? 'router' : 'active' };
  }

  #report(): AgentReport {
    const { lan, parent, settings } = this.#components.file.current;
    const { nodeSoftware, upgradeFailure, witness } = this;
    return {
      ...reportOf(this.latest),
      obstacle: this.intent === 'stop' ? 'is stopping' : hasCarrier(lan) ? '' : 'has no LAN',
      callProblem: this.arbitration.callProblem,
      seesRouter: this.arbitration.router.isSeen,
      software: this.#init.software,
      upgradeFailure,
      shared: { offline: settings.offline, parent, witness, software: nodeSoftware },
    };
  }

  #isDue(action: string, everyMs: number): boolean {
    const nowMs = this.#components.clock.elapsedMs();
    if (nowMs - (this.#takenAtMs.get(action) ?? Number.NEGATIVE_INFINITY) < everyMs) return false;
    this.#takenAtMs.set(action, nowMs);
    return true;
  }

  /** Resolves to false if the step has to wait. */
  async #take(step: BoxStep, facts: AgentFacts): Promise<boolean> {
    const { partner } = this.#components.file.current;
    switch (step.do) {
      case 'record':
        await this.#record(step.term);
        break;
      case 'allowAlone':
        this.mirror.allowAlone();
        break;
      case 'forbidAlone':
        this.mirror.forbidAlone();
        break;
      case 'connect':
        if (!partner || !this.#isDue('connect', CONNECT_MS)) return false;
        await this.network.ensureLinks();
        await this.mirror.connect(partner.id);
        break;
      case 'disconnect':
        if (partner) await this.mirror.disconnect(partner.id);
        break;
      case 'ask':
        this.arbitration.ask(facts.term);
        break;
      case 'reset':
        await this.#reset();
        break;
      case 'promote':
        return this.#promote(facts);
      case 'demote':
        await this.demote();
        break;
      default:
        unreachable(step);
    }
    return true;
  }

  async #record(term: Term): Promise<void> {
    const { clock, file, logger } = this.#components;
    const { partner, self } = file.current;
    await file.change({ term });
    this.arbitration.forget();
    // After a longer doubt, a person may have let the other box continue without the arbiter.
    const nowMs = clock.elapsedMs();
    const isPrompt = !this.#isRestarted && nowMs - (this.#doubtSinceMs ?? nowMs) < PROMPT_MS;
    this.#isFreeUntilMs = isPrompt ? nowMs + PROMPT_MS : 0;
    [this.#isRestarted, this.#doubtSinceMs] = [false, null];
    this.#takenAtMs.delete('announce');
    if (term.active !== self.id && this.intent === 'switch') this.intent = 'serve';
    const active = term.active === self.id ? self.name : partner?.name;
    logger.info({ epoch: term.epoch, active, arbiter: term.arbiter.type }, 'new term');
  }

  /** A box that was forced out or replaced while it was off may still consider itself the owner. */
  async #promote({ mirror, peer, term }: AgentFacts): Promise<boolean> {
    const { clock, file, logger } = this.#components;
    const { lan, partner, settings } = file.current;
    if (partner && !peer && clock.elapsedMs() > this.#isFreeUntilMs) {
      await this.network.ensureLinks();
      const [isTaken, isReplaced] = await Promise.all([
        isAnswered(lan, settings.address),
        this.#isDue('call', ANNOUNCE_MS) && this.arbitration.isReplaced(),
      ]);
      if (isReplaced) {
        logger.error({}, 'another box has replaced this one, which keeps its copy and stays idle');
        await this.#record({ ...term, active: partner.id });
        return true;
      }
      const isFree = !isTaken;
      if (isFree) this.#isFreeUntilMs = clock.elapsedMs() + RETRY_MS;
      else if (this.#isDue('warn', ATTACH_MS))
        logger.warn({ address: settings.address }, 'waiting: another machine has the address');
      return isFree;
    }
    await this.mirror.promote(mirror.disk === 'outdated');
    logger.info({}, 'this box is active');
    return true;
  }

  async #reset(): Promise<void> {
    const { clock, file, logger } = this.#components;
    logger.warn({}, 'this box may no longer write; rebooting');
    clock.startTimer(RESET_MS, resetMachine);
    await this.network.setFloating(false);
    // Only this file system, because the mirror would never finish.
    await succeeds('sync', '--file-system', homeOf(file.current.settings.directory));
    resetMachine();
  }

  /** Brings the rest of the machine in line with the role that the rules have given it. */
  async #keepUp(facts: AgentFacts): Promise<void> {
    const { mirror, term } = facts;
    const { lan, settings } = this.#components.file.current;
    // DRBD has asked its handler before this box became the owner.
    if (mirror.isFrozen && mirror.mayWriteAlone && mirror.disk === 'good')
      return this.mirror.resume();
    if (mirror.isPrimary && this.intent !== 'stop') this.#serve();
    const isServing = mirror.isPrimary && !mirror.isFrozen;
    if (isServing !== this.network.isFloating || this.#isDue('upkeep', UPKEEP_MS)) {
      await this.network.setFloating(isServing);
      await this.network.ensureLinks();
      if (settings.offline === 'router') await this.arbitration.router.watch(lan);
      else this.arbitration.router.stop();
    }
    if (this.#isDue('announce', ANNOUNCE_MS)) this.network.announce();
    // A disk that has missed writes may look current, so it must not return during an open term.
    if (mirror.disk === 'failed' && !isOpen(term) && this.#isDue('attach', ATTACH_MS))
      await this.mirror.open();
    if (mirror.disk === 'good' && !mirror.isFrozen) await this.mirror.limitStalls(isOpen(term));
    await this.#follow(facts);
    this.arbitration.keepInTouch(facts, isServing);
  }

  /** Does not wait for the mount, which blocks while the mirror is frozen. */
  #serve(): void {
    const { file, logger } = this.#components;
    if (this.#isMounted) this.node.ensureRunning();
    if (this.#isMounted || this.#mounting || !this.#isDue('mount', RETRY_MS)) return;
    this.#mounting = mountMirror(file.current.settings.directory)
      .then(() => {
        this.#isMounted = true;
        this.wake();
      })
      .catch((error: unknown) => logger.error({ problem: problemOf(error) }, 'cannot mount'))
      .finally(() => {
        this.#mounting = null;
      });
  }

  /** Only the active box has a node, so the standby learns from it what it needs to take over. */
  async #follow({ self, term }: AgentFacts): Promise<void> {
    const { file } = this.#components;
    const { invitation, parent, settings } = file.current;
    const { report } = this.peer;
    if (!report) return;
    if (invitation) await file.change({ invitation: undefined });
    if (term.active === self || report.term.active === self) return;
    const { offline, software, witness } = report.shared;
    [this.witness, this.nodeSoftware] = [witness, software];
    if (offline !== settings.offline || !isEqual(report.shared.parent ?? parent, parent))
      await file.change({
        parent: report.shared.parent ?? parent,
        settings: { ...settings, offline },
      });
  }
}

function resetMachine(): void {
  writeFileSync('/proc/sysrq-trigger', 'b');
}
