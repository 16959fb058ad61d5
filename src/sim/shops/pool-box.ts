/**
 * A box that the root may put into a micro cloud. It carries out the decisions of
 * features/micro-clouds/core/node-life.ts as features/micro-clouds/node/pool-node.ts does, for
 * clouds with one voter.
 */
import { MemoryDisk } from '../../adapters/memory/disk.ts';
import { assert, must, unreachable } from '../../core/base/assert.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { WakeTimer } from '../../drivers/wake-timer.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import {
  NodeLife,
  type NodeLifeEffect,
  type NodeLifeInput,
} from '../../features/micro-clouds/core/node-life.ts';
import type { ClusterPart, NodePart } from '../../features/micro-clouds/core/node-part.ts';
import { formationForCutOffNode } from '../../features/micro-clouds/core/orchestrator/child-formations.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import { Box } from './box.ts';
import { ROOT, type Site } from './site.ts';

type Step = (input: NodeLifeInput) => void;

export class PoolBox extends Box {
  /** These two are on its disk. */
  #formation: Formation | null = null;
  #clusterFolder: MemoryDisk | null = null;

  get #site(): Site {
    return must(this.site, 'a site');
  }

  protected override async run(lifetime: ProcessLifetime): Promise<void> {
    const life = new NodeLife(this.name);
    const clock = this.clock.of(lifetime);
    const wake = () => step({ type: 'timePassed' });
    const timer = new WakeTimer(clock, () => life.nextWakeMs(), wake);
    const step: Step = (input) => {
      if (lifetime.isOver) return;
      for (const effect of life.step(clock.elapsedMs(), input))
        this.#carryOut(effect, lifetime, step).catch((error) => this.failed(lifetime, error));
      timer.set();
    };
    step({ type: 'restored', formation: this.#formation });
  }

  async #carryOut(effect: NodeLifeEffect, lifetime: ProcessLifetime, step: Step): Promise<void> {
    const { root } = this.world;
    switch (effect.type) {
      case 'enter':
        return step(await this.#enter(effect.part));
      case 'run':
        if (this.process) await this.process.stop();
        if (lifetime.isOver) return;
        this.#formation = effect.formation;
        this.#changePart(effect.part);
        await this.runPart({
          formationReceived: (formation) => step({ type: 'formationReceived', formation }),
          connectionChanged: (isConnected) => step({ type: 'connectionChanged', isConnected }),
          homeLinkChanged: (isLost) => step({ type: 'homeLinkChanged', isLost }),
        });
        return step({ type: 'started' });
      case 'cleanUp':
        this.#clusterFolder = null;
        return;
      case 'reportProblem':
        await this.#ask(root, { ...effect, type: 'reportFormationProblem', node: this.name });
        return;
      case 'askHome': {
        const home = this.#site.reachesRoot && !this.lan.isCut ? this.world.viewOf(root) : null;
        await Promise.resolve(); // not within the step that asks
        const formation = home ? formationForCutOffNode(home, this.name) : undefined;
        return step({ type: 'homeAnswered', formation });
      }
      default:
        unreachable(effect);
    }
  }

  #changePart(part: NodePart): void {
    this.note(part.kind === 'free' ? 'is free' : `is a ${part.kind} of ${part.formation.cluster}`);
    if (part.kind === 'free') {
      this.#clusterFolder = null;
      this.part = { disk: this.disk, orchestrates: null, parent: ROOT };
      return;
    }
    const { formation } = part;
    const disk = this.#clusterFolder ?? new MemoryDisk(this.world.clock);
    disk.syncMs = this.disk.syncMs;
    this.#clusterFolder = disk;
    const orchestrates = part.kind === 'worker' ? null : formation.cluster;
    this.part = { disk, formation, orchestrates, parent: formation.cluster };
  }

  async #enter(part: ClusterPart): Promise<NodeLifeInput> {
    const { cluster, firstNumber: number } = part.formation;
    assert(part.kind === 'worker' || this === this.#site.boxes[0], 'only the first box votes');
    const answer =
      part.kind === 'worker'
        ? await this.#ask(this.#site.leader, {
            type: 'registerChild',
            kind: 'node',
            name: this.name,
            publicKeyFingerprint: this.key,
            tokenId: '',
            secretHash: '',
          })
        : await this.#ask(this.world.root, {
            type: 'foundCluster',
            node: this.name,
            number,
            url: this.url,
            caFingerprint: sha256(`${cluster} CA`),
            publicKeyFingerprint: sha256(cluster),
          });
    if (answer?.ok) return { type: 'entered', part };
    const reason = answer?.error.code ?? 'unreachable';
    return { type: 'enterFailed', part, reason, isTemporary: true };
  }

  #ask(box: Box | undefined, request: ClientRequest) {
    const isCut = this.lan.isCut || (box === this.world.root && this.#site.uplink.isCut);
    return this.world.tryRequest(isCut ? undefined : box, request);
  }
}
