/**
 * A box that the root may put into a micro cloud with one voter. It runs the real
 * `PoolNodeDriver` and `ClusterFolder`.
 */

import { assert, must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { Formation } from '../../features/micro-clouds/core/formation.ts';
import type { ClusterPart, NodePart } from '../../features/micro-clouds/core/node-part.ts';
import { formationForCutOffNode } from '../../features/micro-clouds/core/orchestrator/child-formations.ts';
import {
  type ClusterFiles,
  ClusterFolder,
  type MemberProfile,
} from '../../features/micro-clouds/node/cluster-folder.ts';
import type { ClusterListener } from '../../features/micro-clouds/node/cluster-listener.ts';
import { PoolNodeDriver, type RunningPart } from '../../features/micro-clouds/node/pool-node.ts';
import { silentLogger } from '../../ports/logger.ts';
import type { ProcessLifetime } from '../kernel/machine-clock.ts';
import { MemoryDisk } from '../memory/disk.ts';
import { Box } from './box.ts';
import { ROOT, type Site } from './site.ts';

/** Runs an operation of a process. If the process has ended, does nothing and never resolves. */
type Perform = <T>(operation: () => T | Promise<T>) => Promise<T>;

export class PoolBox extends Box {
  /** These three are on its disk. */
  #formation: Formation | null = null;
  #profile: MemberProfile | null = null;
  #clusterFolder: MemoryDisk | null = null;
  #node: PoolNodeDriver<MemberProfile, RunningPart> | null = null;

  get #site(): Site {
    return must(this.site, 'a site');
  }

  protected override async run(lifetime: ProcessLifetime): Promise<void> {
    const perform: Perform = (operation) =>
      new Promise((resolve) => {
        if (!lifetime.isOver) resolve(operation());
      });
    const store = (formation: Formation | null) =>
      perform(() => {
        this.#formation = formation;
      });
    this.#node = new PoolNodeDriver(
      {
        clock: this.clock.of(lifetime),
        logger: silentLogger,
        formationFile: {
          read: async () => this.#formation,
          write: store,
          remove: () => store(null),
        },
        folder: new ClusterFolder(this.#createFiles(perform), {}),
        home: {
          readFormation: () => perform(() => this.#askHome()),
          reportProblem: (problem) =>
            perform(() =>
              this.#ask(this.world.root, {
                ...problem,
                type: 'reportFormationProblem',
                node: this.name,
              }),
            ),
        },
        startFree: (listener) => perform(() => this.#start({ kind: 'free' }, listener)),
        startMember: (part, _profile, listener) => perform(() => this.#start(part, listener)),
        onFailure: (error) => this.failed(lifetime, error),
      },
      this.name,
    );
    await this.#node.start();
  }

  protected override stopProcess(): Promise<void> | undefined {
    return this.#node?.stop();
  }

  protected override ended(isPowerCut: boolean): void {
    super.ended(isPowerCut);
    this.#node = null;
  }

  #createFiles(perform: Perform): ClusterFiles<MemberProfile> {
    const enter = async (profile: MemberProfile, part: ClusterPart) => {
      await perform(() => this.#enter(part));
      const url = part.kind === 'founder' ? this.world.root.url : part.meetingPoint.url;
      return { ...profile, parent: { url } };
    };
    return {
      newProfile: () => ({ name: this.name, orchestrates: false, parent: null, labels: {} }),
      readProfile: async () => this.#profile,
      writeProfile: (profile) =>
        perform(() => {
          this.#profile = profile;
        }),
      remove: () =>
        perform(() => {
          this.#profile = this.#clusterFolder = null;
        }),
      found: enter,
      joinAsVoter: enter,
      joinAsWorker: enter,
    };
  }

  #askHome(): Formation | null {
    const { root } = this.world;
    const home = this.#site.reachesRoot && !this.lan.isCut ? this.world.viewOf(root) : null;
    if (!home) throw new CodedError('unreachable', root.url);
    return formationForCutOffNode(home, this.name);
  }

  async #start(part: NodePart, listener: ClusterListener): Promise<RunningPart> {
    this.#changePart(part);
    const process = this.startPart(listener);
    await process.started;
    return process;
  }

  #changePart(part: NodePart): void {
    this.note(part.kind === 'free' ? 'is free' : `is a ${part.kind} of ${part.formation.cluster}`);
    if (part.kind === 'free') {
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

  async #enter(part: ClusterPart): Promise<void> {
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
    if (!answer) throw new CodedError('unreachable', cluster);
    if (!answer.ok) throw new CodedError(answer.error.code, answer.error.what);
  }

  #ask(box: Box | undefined, request: ClientRequest) {
    const isCut = this.lan.isCut || (box === this.world.root && this.#site.uplink.isCut);
    return this.world.tryRequest(isCut ? undefined : box, request);
  }
}
