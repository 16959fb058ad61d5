/** A simulated machine with one `tendril` process, which may be an orchestrator, a node or both. */

import type { AgentInit } from '../../core/agent/agent.ts';
import { integerBetween, Prng } from '../../core/base/prng.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { ClusterListener } from '../../features/micro-clouds/node/cluster-listener.ts';
import type { NodeMoves } from '../../services/volume-moves/node/node-moves.ts';
import { Machine } from '../kernel/machine.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import { type BoxPart, BoxProcess } from './box-process.ts';
import { BoxImages } from './image-delivery.ts';
import { SOFTWARE } from './joining.ts';
import { ShopHost } from './shop-host.ts';
import type { ShopWorld } from './shop-world.ts';
import { Cable, type Site } from './site.ts';
import { VolumeDisk } from './volume-disk.ts';

export interface BoxInit extends Pick<BoxPart, 'orchestrates' | 'parent'> {
  readonly name: string;
  /** Null for the root. */
  readonly site: Site | null;
  readonly labels: Readonly<Record<string, string>>;
}

export type Shutdown = 'orderly' | 'kill' | 'powerCut';

const RESTART_MS = 5_000;

export class Box extends Machine {
  readonly site: Site | null;
  readonly host: ShopHost;
  readonly init: AgentInit;
  readonly volumes: VolumeDisk;
  readonly images: BoxImages;
  /** To the orchestrator of its site. */
  readonly lan: Cable;
  readonly url: string;
  /** The fingerprint of its public key. */
  readonly key: string;
  part: BoxPart;
  protected readonly world: ShopWorld;
  #process: BoxProcess | null = null;
  /** The number of steps that keep it off. */
  #shutdowns = 0;

  constructor(world: ShopWorld, { labels, name, orchestrates, parent, site }: BoxInit) {
    super(name, world.newMachineComponents());
    this.world = world;
    this.site = site;
    this.url = `https://${name}:7443`;
    this.key = sha256(name);
    this.host = new ShopHost(world, this);
    this.volumes = new VolumeDisk(() => sha256(world.newId('volume')).slice(0, 16));
    this.images = new BoxImages(world, this);
    this.lan = new Cable(world);
    this.disk.syncMs = world.knobs.syncMs;
    this.part = { disk: this.disk, orchestrates, parent };
    this.init = {
      name,
      labels,
      software: SOFTWARE,
      architecture: 'arm64',
      runtimes: [...new Set(['process', world.knobs.databaseRuntime] as const)],
      position: undefined,
      total: this.host.init.total,
      random: new Prng(integerBetween(world.random, 0, 2 ** 31)),
    };
  }

  /** Null unless the box runs an orchestrator that answers requests. */
  get orchestrator(): OrchestratorDriver | null {
    return this.#process?.orchestrator ?? null;
  }

  get agent(): AgentDriver | null {
    return this.#process?.agent ?? null;
  }

  get moves(): NodeMoves | null {
    return this.#process?.moves ?? null;
  }

  get hasAgent(): boolean {
    return this.agent !== null;
  }

  /** Ends the process. Returns the function that starts it again, unless it is kept off twice. */
  shutDown(how: Shutdown): () => void {
    this.#shutdowns += 1;
    if (how === 'orderly') this.#stopInOrder();
    else if (how === 'kill') this.kill();
    else {
      this.cutPower();
      this.host.processEnded(true); // also if the process had ended before
    }
    return () => {
      this.#shutdowns -= 1;
      if (this.#shutdowns === 0) this.start();
    };
  }

  /** The process exits if its log cannot be written, and systemd starts it again. */
  override failed(lifetime: ProcessLifetime, error: unknown): void {
    if (!lifetime.isOver && error instanceof CodedError && this.part.disk.failure !== null)
      this.world.clock.startTimer(RESTART_MS, this.shutDown('kill'));
    else super.failed(lifetime, error);
  }

  protected async run(_lifetime: ProcessLifetime): Promise<void> {
    await this.startPart().started;
  }

  protected startPart(cluster?: ClusterListener): BoxProcess {
    this.#process = new BoxProcess(this.world, this, cluster);
    return this.#process;
  }

  /** Handles SIGTERM. Returns undefined if no process runs. */
  protected stopProcess(): Promise<void> | undefined {
    return this.#process?.stop();
  }

  protected ended(isPowerCut: boolean): void {
    this.#process?.end(isPowerCut);
    this.#process = null;
  }

  #stopInOrder(): void {
    const { starts } = this;
    this.note('gets SIGTERM');
    this.stopProcess()?.then(
      () => {
        if (this.starts !== starts) return;
        this.kill();
        if (this.#shutdowns === 0) this.start();
      },
      (error) => this.world.fail(error),
    );
  }
}
