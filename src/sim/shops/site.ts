/** A simulated shop: its boxes, its uplink, and the artifacts that it has downloaded. */
import { sleep } from '../../async/sleep.ts';
import { CodedError } from '../../core/model/errors.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { ArtifactPlacer } from '../../features/artifacts/node/artifact-loader.ts';
import type { Clock } from '../../ports/clock.ts';
import { BOTH_DIRECTIONS } from '../uplink-network.ts';
import type { Box } from './box.ts';
import { MISSING_BLOB } from './shop-services.ts';
import type { ShopWorld } from './shop-world.ts';

export const ROOT = 'root';
const DOWNLOAD_STEP_MS = 5_000;

/** Network paths that fail together. Faults may overlap, so it counts them. */
export class Cable {
  readonly #world: ShopWorld;
  readonly #paths: (readonly [parent: string, child: string])[] = [];
  #cuts = 0;

  constructor(world: ShopWorld) {
    this.#world = world;
  }

  get isCut(): boolean {
    return this.#cuts > 0;
  }

  addPath(parent: string, child: string, latencyMs: number): void {
    this.#world.network.addPath(parent, child, latencyMs);
    this.#paths.push([parent, child]);
  }

  /** Returns the function that repairs it. */
  cut(): () => void {
    const { network } = this.#world;
    this.#cuts += 1;
    for (const [parent, child] of this.#paths) network.block(parent, child, BOTH_DIRECTIONS);
    return () => {
      this.#cuts -= 1;
      if (!this.isCut) for (const [parent, child] of this.#paths) network.heal(parent, child);
    };
  }

  addLatency(ms: number): void {
    for (const [parent, child] of this.#paths)
      this.#world.network.path(parent, child).latencyMs += ms;
  }
}

export class Site {
  /** Its name at the root. */
  readonly name: string;
  /** The first box runs the orchestrator. In a micro cloud, one of the others is a spare. */
  readonly boxes: Box[] = [];
  readonly uplink: Cable;
  /** The fingerprint of the key with which it has joined the root. */
  key: string;
  isRevoked = false;
  readonly #world: ShopWorld;
  /** The time spent on each blob so far, by hash. An interrupted download resumes. */
  readonly #downloadedMs = new Map<string, number>();

  constructor(world: ShopWorld, name: string) {
    this.#world = world;
    this.name = name;
    this.key = sha256(name);
    this.uplink = new Cable(world);
    this.uplink.addPath(ROOT, name, world.knobs.latencyMs);
  }

  /** The box that runs the orchestrator now, if any. */
  get leader(): Box | undefined {
    return this.boxes.find(({ orchestrator }) => orchestrator !== null);
  }

  /** The boxes that work for this site, or would if they were on. */
  get members(): readonly Box[] {
    return this.boxes.filter(({ part }) => part.parent === this.name);
  }

  get reachesRoot(): boolean {
    return !this.uplink.isCut && !this.isRevoked && this.#world.root.orchestrator !== null;
  }

  forgetDownloads(): void {
    this.#downloadedMs.clear();
  }

  hasDownloaded(hash: string): boolean {
    return (this.#downloadedMs.get(hash) ?? 0) >= this.#world.knobs.downloadMs;
  }

  /** `clock`: that of the process which downloads. */
  artifactPlacer(clock: Clock): ArtifactPlacer {
    const unused = () => Promise.reject(new Error('simulated programs have no files'));
    return {
      place: async (blobs) => {
        for (const { name, sha256 } of blobs) await this.#download(clock, name, sha256);
        return blobs.map(({ path, sha256 }) => ({ path, source: sha256 }));
      },
      keep: unused,
      read: unused,
      has: unused,
      fetchPackage: unused,
      fetch: unused,
    };
  }

  async #download(clock: Clock, name: string, hash: string): Promise<void> {
    while (!this.hasDownloaded(hash)) {
      const doneMs = this.#downloadedMs.get(hash) ?? 0;
      await sleep(clock, DOWNLOAD_STEP_MS);
      if (!this.reachesRoot || hash === MISSING_BLOB)
        throw new CodedError('artifact_unavailable', name);
      this.#downloadedMs.set(hash, doneMs + DOWNLOAD_STEP_MS);
    }
  }
}
