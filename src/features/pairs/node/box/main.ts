/**
 * The life of an agent's process: it finishes the set-up, follows the rules, and ends with a stop,
 * an upgrade of itself, or the end of the pair.
 */
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { lockDirectory } from '../../../../adapters/file-store/directory-lock.ts';
import { CONFIRMED, LAUNCH, takeLaunch } from '../../../../adapters/versions/launch.ts';
import { sleep } from '../../../../async/sleep.ts';
import { isNewer } from '../../../../core/base/versions.ts';
import type { Clock } from '../../../../ports/clock.ts';
import type { Logger } from '../../../../ports/logger.ts';
import { isOpen } from '../../core/rules.ts';
import type { AgentCalls } from '../agent-client.ts';
import { readLines, respond } from '../lines.ts';
import { AGENT_SOCKET, FAILURE_FILE, homeOf, RUN_FOLDER } from '../paths.ts';
import { type AgentFacts, BoxAgent } from './agent.ts';
import { clearDirectory, moveIn, moveOut, removeRecord } from './moves.ts';
import { unpackVersion } from './programs.ts';
import { PairFile } from './record.ts';
import { AgentRequests } from './requests.ts';
import { problemOf, run } from './run.ts';

/** How long a stopping box waits for the other one to take note. */
const FAREWELL_MS = 3_000;
const FETCH_AGAIN_MS = 30_000;

export interface AgentProcess {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly directory: string;
  readonly software: string;
  /** The arguments of `tendril up`, for the node. */
  readonly words: readonly string[];
  /** Starts this program again: as the agent with these variables, or else from the beginning. */
  readonly restart: (launch?: Readonly<Record<string, string>>) => never;
}

export async function runAgent(context: AgentProcess): Promise<void> {
  const { clock, directory, logger, software, words } = context;
  const { failure, previous } = takeLaunch();
  const unlock = await lockDirectory(homeOf(directory));
  const file = await PairFile.read(directory);
  mkdirSync(RUN_FOLDER, { recursive: true, mode: 0o700 });
  await run('modprobe', '--all', 'drbd', 'loop');
  const serve: AgentRequests['servePeer'] = (request, socket) =>
    requests.servePeer(request, socket);
  const agent = new BoxAgent({ clock, file, logger, serve }, { software, words });
  const requests = new AgentRequests({ agent, clock, file, logger, software });
  if (failure !== undefined) agent.failUpgrade(failure.split(' ', 1)[0] ?? '', failure);
  await listenLocally(requests);
  const life = new AgentLife(context, agent, file, requests);
  if (previous !== undefined) life.confirmTrial();
  await life.run().finally(unlock);
}

async function listenLocally({ local }: AgentRequests): Promise<void> {
  rmSync(AGENT_SOCKET, { force: true });
  const server = createServer((socket) =>
    readLines(socket, (line) => {
      // The casts are safe, because only root can connect.
      void respond(socket, () => local[(line as { type: keyof AgentCalls }).type](line as never));
    }),
  );
  await once(server.listen(AGENT_SOCKET), 'listening');
}

class AgentLife {
  readonly #context: AgentProcess;
  readonly #agent: BoxAgent;
  readonly #file: PairFile;
  readonly #requests: AgentRequests;
  #isStopping = false;
  #isOnTrial = false;
  /** The version that is being fetched, or has been. */
  #upgrade: { readonly version: string; isReady: boolean } | null = null;

  constructor(context: AgentProcess, agent: BoxAgent, file: PairFile, requests: AgentRequests) {
    this.#context = context;
    this.#agent = agent;
    this.#file = file;
    this.#requests = requests;
  }

  /** A new version has passed its trial once it has the mirror and the other box. */
  confirmTrial(): void {
    const { clock } = this.#context;
    this.#isOnTrial = true;
    process.once('disconnect', () => process.exit(0));
    const isWorking = () => this.#agent.latest.peer?.isLinked === true;
    void this.#agent.rounds
      .waitUntil(clock, 3_600_000, isWorking)
      .then(() => process.send?.(CONFIRMED));
  }

  async run(): Promise<void> {
    const [agent, { directory, restart }] = [this.#agent, this.#context];
    await this.#finishSetup();
    // Without a handler until here, a signal ends the set-up like a power cut.
    const stop = () => {
      this.#isStopping = true;
      agent.wake();
    };
    process.on('SIGTERM', stop).on('SIGINT', stop);
    // With a failed disk, the rules let the other box take over.
    await agent.mirror
      .open()
      .catch((error: unknown) => this.#fail('cannot attach the disk', error));
    await agent.watchdog.open();
    await agent.peer.start();
    for (;;) {
      await agent.runUntil((facts) => this.#isInterrupted(facts));
      if (this.#isStopping) return this.#stop();
      if (this.#upgrade?.isReady && agent.intent !== 'unpair') {
        await this.#sayFarewell();
        restart({ [LAUNCH.next]: this.#upgrade.version, [LAUNCH.previous]: '1' });
      }
      if (this.#requests.isLeaving) await removeRecord(directory);
      else if (!(await this.#unpair())) continue;
      await this.#removePair();
    }
  }

  #isInterrupted({ mirror, self, term }: AgentFacts): boolean {
    if (this.#isStopping || this.#requests.isLeaving) return true;
    if (term.active === self)
      return (
        this.#agent.intent === 'unpair' && !isOpen(term) && mirror.mayWriteAlone && !mirror.isFrozen
      );
    this.#fetchWantedVersion();
    return this.#upgrade?.isReady === true && this.#agent.peer.report !== null;
  }

  /** The standby follows the version of the node, and gives each one trial by itself. */
  #fetchWantedVersion(): void {
    const [agent, { clock, directory, logger, software: running }] = [this.#agent, this.#context];
    const { nodeSoftware, orderedVersion, upgradeFailure } = agent;
    const version = orderedVersion ?? nodeSoftware;
    const hasFailed = orderedVersion === null && upgradeFailure?.version === version;
    if (this.#upgrade || this.#isOnTrial || hasFailed || !isNewer(version, running)) return;
    const upgrade = { version, isReady: false };
    [this.#upgrade, agent.orderedVersion] = [upgrade, null];
    unpackVersion(directory, { running, version }, agent.peer.download(version)).then(
      () => {
        upgrade.isReady = true;
      },
      (error: unknown) => {
        const problem = problemOf(error);
        // Unless a command is waiting for the outcome, a broken download is no failed trial.
        if (orderedVersion === null) logger.warn({ problem }, 'cannot fetch the version; retrying');
        else agent.failUpgrade(version, problem);
        clock.startTimer(orderedVersion === null ? FETCH_AGAIN_MS : 0, () => {
          this.#upgrade = null;
        });
      },
    );
  }

  async #finishSetup(): Promise<void> {
    const [{ mirror, node }, file] = [this.#agent, this.#file];
    const { clock, directory } = this.#context;
    if (file.current.setup === 'create') {
      await mirror.allocate();
      await mirror.initialise();
    }
    if (file.current.setup === 'copy')
      await moveIn({ file, mirror, node }, async (work) => {
        let isOver = false;
        const working = work().finally(() => {
          isOver = true;
        });
        // The node has to be listening when it is told to stop its instances.
        while (!isOver || !node.isListening) {
          node.ensureRunning();
          await Promise.race([working.then(() => sleep(clock, 100)), sleep(clock, 1_000)]);
        }
      }).catch(async (error: unknown) => {
        this.#fail('pairing has failed, and the site continues as before', error);
        await node.stop();
        await removeRecord(directory);
        await this.#removePair();
      });
    if (file.current.setup === 'clear') await clearDirectory(directory);
    if (file.current.setup) await file.change({ setup: undefined });
  }

  /** Resolves to whether the data directory has the data again. */
  async #unpair(): Promise<boolean> {
    const [agent, file] = [this.#agent, this.#file];
    try {
      await moveOut({ file, mirror: agent.mirror, node: agent.node });
    } catch (error) {
      this.#fail('unpairing has failed, and the pair continues', error);
      agent.intent = 'serve';
      agent.forgetMount();
      return false;
    }
    if (file.current.partner)
      await agent.peer
        .request({ type: 'leave' })
        .catch((error: unknown) => this.#fail('the standby still has its copy', error));
    return true;
  }

  /** Call this once the record is gone. */
  async #removePair(): Promise<never> {
    const { logger, restart } = this.#context;
    this.#agent.peer.close();
    this.#agent.arbitration.router.stop();
    this.#agent.mirror.forbidAlone();
    await this.#agent.network.remove();
    await this.#agent.mirror.erase().catch((error) => this.#fail('cannot erase the mirror', error));
    logger.info({}, 'this box is no longer part of a pair');
    return restart();
  }

  /** Like a single node, a stopped agent leaves the instances running, unless the machine stops. */
  async #stop(): Promise<void> {
    const [agent, { clock }] = [this.#agent, this.#context];
    const state = await run('sh', '-c', 'systemctl is-system-running || true').catch(() => '');
    const isShutdown = state === 'stopping';
    if (isShutdown && agent.facts().mirror.isPrimary) {
      await Promise.try(() => this.#requests.switch()).catch(() => undefined);
      await agent.runUntil(() => agent.intent !== 'switch');
    }
    await this.#sayFarewell();
    if (!isShutdown) return agent.node.stop();
    const { mirror } = agent.facts();
    if (mirror.isFrozen) return;
    if (mirror.isPrimary) await agent.demote();
    await Promise.race([agent.mirror.close(), sleep(clock, 10 * FAREWELL_MS)]);
  }

  /** Ends an open term, so that the active box needs neither this agent nor the parent. */
  async #sayFarewell(): Promise<void> {
    const { clock } = this.#context;
    const untilMs = clock.elapsedMs() + FAREWELL_MS;
    this.#agent.intent = 'stop';
    await this.#agent.runUntil(({ mirror, peer, self, term }) => {
      const isKnown = term.active === self ? mirror.mayWriteAlone : peer?.term.epoch === term.epoch;
      return (!isOpen(term) && isKnown && !mirror.isFrozen) || clock.elapsedMs() > untilMs;
    });
  }

  #fail(what: string, error: unknown): void {
    const problem = problemOf(error);
    this.#context.logger.error({ problem }, what);
    writeFileSync(FAILURE_FILE, `${what}: ${problem}`);
  }
}
