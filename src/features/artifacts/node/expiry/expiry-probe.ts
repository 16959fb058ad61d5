/** Removes the expired copies of objects from a machine, and then the bytes that nothing uses. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MachineLoop, ProbeHandle } from '../../../../async/machine-loop.ts';

/** The folder of `ExpiringBlobs` in the machine's data directory. */
export const EXPIRING_FOLDER = 'expiring-blobs';

/** Bytes that were still in use when their object expired are checked again this often. */
const CHECK_MS = 10_000;

export interface ExpiryProbeComponents {
  readonly loop: MachineLoop;
  /** Returns the time until the next copy expires. */
  readonly removeCopies: () => Promise<number>;
  readonly removeBytes: () => Promise<void>;
}

/** Until its first object with a time to live, a machine loads nothing and has no timer. */
export class ExpiryProbe {
  readonly #components: ExpiryProbeComponents;
  readonly #directory: string;
  #probe: ProbeHandle | null = null;
  #isStopped = false;

  /** `directory` is the machine's data directory. */
  constructor(components: ExpiryProbeComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
  }

  start(): void {
    if (existsSync(join(this.#directory, EXPIRING_FOLDER))) this.wake(1);
  }

  get isActive(): boolean {
    return this.#probe !== null;
  }

  wake(delayMs: number): void {
    if (this.#isStopped) return;
    const { loop, removeBytes, removeCopies } = this.#components;
    this.#probe ??= loop.add({
      subject: 'the expired objects',
      everyMs: CHECK_MS,
      run: async () => {
        this.wake(await removeCopies());
        await removeBytes();
      },
    });
    this.#probe.wake(Math.max(1, delayMs));
  }

  stop(): void {
    this.#isStopped = true;
    this.#probe?.remove();
  }
}
