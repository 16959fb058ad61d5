/** A simulated user on a host of a `Network`, as a process of its own. */
import { must } from '../../src/core/base/assert.ts';
import type { NetworkHost } from '../../test/rig/network.ts';
import { Subprocess } from '../subprocess/subprocess.ts';
import type { UserReport, UserSettings } from './user.ts';

export class SimulatedUser {
  readonly host: NetworkHost;
  readonly #process: Subprocess;

  constructor(host: NetworkHost) {
    this.host = host;
    this.#process = new Subprocess('user', host.command);
  }

  /** Begins to use a service, instead of the one before. */
  start(settings: UserSettings): Promise<void> {
    return this.#process.call('start', settings);
  }

  report(): Promise<UserReport> {
    return this.#process.call('report');
  }

  /** When the user had its first response from its current instance. */
  async lastMovedAtMs(): Promise<number> {
    return must((await this.report()).addresses.at(-1), 'a response').atMs;
  }

  stop(): Promise<void> {
    return this.#process.call('stop');
  }

  close(): Promise<void> {
    return this.#process.kill();
  }
}
