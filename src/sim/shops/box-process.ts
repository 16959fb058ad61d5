/**
 * The drivers in the process of a box. They start and stop in the same order as in
 * server/orchestrator/orchestrator.ts: the node after its orchestrator, and before it when the
 * process stops.
 */

import { sleep } from '../../async/sleep.ts';
import { must } from '../../core/base/assert.ts';
import { integerBetween, Prng } from '../../core/base/prng.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { specsFromParent } from '../../drivers/packing/packed-specs.ts';
import { PackingUplink } from '../../drivers/packing/packing-uplink.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import {
  type ClusterListener,
  observeCluster,
  observeHomeLink,
} from '../../features/micro-clouds/node/cluster-listener.ts';
import type { Clock } from '../../ports/clock.ts';
import { silentLogger } from '../../ports/logger.ts';
import { MoveCoordinator } from '../../services/volume-moves/node/coordinator.ts';
import { NodeMoves } from '../../services/volume-moves/node/node-moves.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import type { MemoryDisk } from '../memory/disk.ts';
import { MemoryLog } from '../memory/log.ts';
import { MemoryStore } from '../memory/store.ts';
import { newAgent } from '../node-machine.ts';
import { machineName } from '../uplink-end.ts';
import type { Box } from './box.ts';
import { joinRequests, SOFTWARE } from './joining.ts';
import type { ShopWorld } from './shop-world.ts';
import { ROOT } from './site.ts';
import { simulateMoveSteps } from './volume-moves.ts';

/** What a box does, as its data directory says. */
export interface BoxPart {
  readonly disk: MemoryDisk;
  /** The name of the orchestrator that it runs, if any. */
  readonly orchestrates: string | null;
  /** The orchestrator of its node. Null: it has no node. */
  readonly parent: string | null;
  /** For the founder of a micro cloud. */
  readonly formation?: Formation;
}

export class BoxProcess {
  /** Null until the orchestrator answers requests. */
  orchestrator: OrchestratorDriver | null = null;
  agent: AgentDriver | null = null;
  moves: NodeMoves | null = null;
  #coordinator: MoveCoordinator | null = null;
  readonly #world: ShopWorld;
  readonly #box: Box;
  readonly #part: BoxPart;
  readonly #cluster: ClusterListener | undefined;
  readonly #lifetime: ProcessLifetime = { isOver: false };
  readonly #clock: Clock;
  /** Resolves when all drivers run. */
  readonly started: Promise<void>;
  #stopped: Promise<void> | null = null;

  constructor(world: ShopWorld, box: Box, cluster?: ClusterListener) {
    this.#world = world;
    this.#box = box;
    this.#part = box.part;
    this.#cluster = cluster;
    this.#clock = box.clock.of(this.#lifetime);
    this.started = this.#start();
  }

  /** SIGTERM. Never resolves if the process is killed first. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  end(isPowerCut: boolean): void {
    if (this.#lifetime.isOver) return;
    const { network, random } = this.#world;
    const { disk, orchestrates, parent } = this.#part;
    this.#lifetime.isOver = true;
    this.orchestrator = null;
    this.agent = this.moves = null;
    disk.crash(random);
    this.#box.host.processEnded(false);
    if (orchestrates !== null) network.processEnded(orchestrates, isPowerCut);
    if (parent !== null) network.processEnded(machineName(parent, this.#box.name), isPowerCut);
  }

  async #start(): Promise<void> {
    const { orchestrates, parent } = this.#part;
    if (orchestrates !== null) await this.#startOrchestrator(orchestrates);
    if (parent !== null && !this.#lifetime.isOver) await this.#startAgent(parent);
  }

  async #stop(): Promise<void> {
    await this.started;
    this.#coordinator?.stop();
    this.moves = null;
    await this.agent?.close();
    // The other subsystems stop meanwhile, and the orchestrator reports that its node is gone.
    await sleep(this.#clock, integerBetween(this.#world.random, 1, 1_000));
    const { orchestrator } = this;
    this.orchestrator = null;
    await orchestrator?.close();
    this.end(false);
  }

  async #startOrchestrator(name: string): Promise<void> {
    const world = this.#world;
    const box = this.#box;
    const lifetime = this.#lifetime;
    const { disk, formation, parent } = this.#part;
    const driver: OrchestratorDriver = new OrchestratorDriver(
      {
        clock: this.#clock,
        log: new MemoryLog(disk),
        downlink: world.network.downlink(name, lifetime),
        parent:
          name === ROOT
            ? null
            : {
                uplink: observeHomeLink(
                  new PackingUplink(world.network.uplink(ROOT, name, lifetime), () =>
                    specsFromParent(driver.core.state),
                  ),
                  this.#cluster,
                ),
                newSessionId: () => world.newId('session'),
              },
        logger: silentLogger,
        onStateChanged: () => this.#coordinator?.check(),
        onStreamRequest: () => undefined,
        // A new micro cloud is complete once its members have heard each other's gossip.
        onChildConnected: (member) => {
          if (formation) driver.gossipHeard({ type: 'memberAlive', member });
        },
        onFailure: (error) => box.failed(lifetime, error),
      },
      new Orchestrator({
        name,
        formation,
        software: SOFTWARE,
        ownNode: this.#part.parent === name ? box.name : undefined,
        policy: 'spread',
        hash: sha256,
        epoch: world.newId('epoch'),
        random: new Prng(integerBetween(world.random, 0, 2 ** 31)),
        entriesPerSnapshot: world.knobs.entriesPerSnapshot,
        replica: { id: box.name, name: box.name, url: box.url, publicKeyFingerprint: box.key },
      }),
    );
    driver.watch({
      changed: () => undefined,
      happened: ({ message, subject }) => world.trace.add(name, `${subject} ${message}`),
    });
    await driver.start();
    driver.votersChanged([box.name]);
    if (parent !== null && !driver.core.state.children.has(box.name))
      for (const request of joinRequests(box.name, 'worker')) await driver.submit(request);
    if (!lifetime.isOver) this.orchestrator = driver;
    this.#startCoordinator(driver);
  }

  #startCoordinator(driver: OrchestratorDriver): void {
    this.#coordinator = new MoveCoordinator({
      clock: this.#clock,
      driver,
      logger: silentLogger,
      steps: simulateMoveSteps(this.#world, this.#box, this.#clock),
      isInCharge: () => driver.core.areChildrenKnown,
    });
    this.#coordinator.check();
  }

  async #startAgent(parent: string): Promise<void> {
    const world = this.#world;
    const box = this.#box;
    const uplink = world.network.uplink(parent, box.name, this.#lifetime);
    const link = {
      uplink: observeCluster(uplink, this.#cluster),
      newSessionId: () => world.newId('session'),
    };
    const store = new MemoryStore(this.#part.disk);
    const agent = newAgent(box, this.#lifetime, this.#clock, link, {
      store,
      volumes: box.volumes,
      featureHooks: [box.images.start(this.#clock, must(box.site, 'a site'))],
      openArtifacts: async () => must(box.site, 'a site').artifactPlacer(this.#clock),
    });
    this.agent = agent;
    const { drafts } = box.volumes;
    const moves = new NodeMoves({ agent, clock: this.#clock, drafts, logger: silentLogger, store });
    await moves.readMarks();
    await agent.start();
    if (!this.#lifetime.isOver) this.moves = moves;
  }
}
