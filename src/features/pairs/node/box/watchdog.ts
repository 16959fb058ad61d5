/**
 * Lets the kernel reset a box whose agent hangs, as it does on a dead disk. Such a box would keep
 * answering for the floating address after the other has taken over. Safety does not depend on it.
 */
import { closeSync, existsSync, openSync, readdirSync, writeSync } from 'node:fs';
import { readOrNull } from '../../../../adapters/shared/linux/proc.ts';
import { succeeds } from './run.ts';

const DEVICES = '/sys/class/watchdog';

export class Watchdog {
  #device: string | undefined;
  #file: number | null = null;

  /** Uses softdog, which waits a minute, because systemd may have the hardware's watchdog. */
  async open(): Promise<void> {
    await succeeds('modprobe', 'softdog');
    this.#device = (existsSync(DEVICES) ? readdirSync(DEVICES) : []).find((name) =>
      readOrNull(`${DEVICES}/${name}/identity`)?.startsWith('Software Watchdog'),
    );
    // An agent that was killed has left it running.
    this.feed(true);
    this.feed(false);
  }

  feed(isArmed: boolean): void {
    if (!this.#device || (!isArmed && this.#file === null)) return;
    try {
      this.#file ??= openSync(`/dev/${this.#device}`, 'w');
    } catch {
      this.#device = undefined; // another program has it
      return;
    }
    // Closing the device stops it only after this letter.
    writeSync(this.#file, isArmed ? '.' : 'V');
    if (isArmed) return;
    closeSync(this.#file);
    this.#file = null;
  }
}
