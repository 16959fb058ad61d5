/**
 * Reads the positions of users from an operator's `.mmdb` or CSV file, and rereads the file when it
 * changes. If the file is broken, its last valid positions stay in use.
 */
import { readFile, stat } from 'node:fs/promises';
import { limits } from '../../core/base/limits/limits.ts';
import { formatBytes } from '../../core/base/quantity.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import type { Position } from '../../core/model/spec/service.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { UserPositions } from '../../ports/user-positions.ts';
import { CityDatabase } from './city-database.ts';
import { type FileProblem, NetworkTable } from './network-table.ts';

const CHECK_MS = 5_000;

export interface PositionsFileComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class PositionsFile implements UserPositions {
  readonly #components: PositionsFileComponents;
  readonly #path: string;
  #positions: UserPositions | null = null;
  /**
   * Identifies the version of the file that was last seen, or says why the file cannot be found.
   */
  #seen = '';
  #cancelCheck: () => void = () => undefined;
  #isStopped = false;

  constructor(components: PositionsFileComponents, path: string) {
    this.#components = components;
    this.#path = path;
  }

  /**
   * Loads the file and starts watching it. A broken file is only logged, so that it does not keep
   * the orchestrator from starting.
   */
  async start(): Promise<void> {
    await this.#check();
    if (!this.#isStopped)
      this.#cancelCheck = this.#components.clock.startTimer(CHECK_MS, () => void this.start());
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck();
  }

  positionOf(network: string): Position | null {
    return this.#positions?.positionOf(network) ?? null;
  }

  async #check(): Promise<void> {
    const found = await stat(this.#path).then(
      ({ ino, mtimeMs, size }) => `${ino} ${mtimeMs} ${size}`,
      (error: Error) => error.message,
    );
    if (found === this.#seen) return;
    this.#seen = found;
    const read = await this.#read().catch((error: Error) =>
      refused<FileProblem>({ line: null, problem: error.message }),
    );
    if (!read.ok) {
      this.#reject(read.error);
      return;
    }
    this.#positions = read.value;
    this.#components.logger.info({ file: this.#path }, 'loaded user positions');
  }

  async #read(): Promise<Result<UserPositions, FileProblem>> {
    const isDatabase = this.#path.endsWith('.mmdb');
    const found = await stat(this.#path);
    // Accept only regular files, because reading a pipe might never finish.
    if (!found.isFile()) return refused({ line: null, problem: 'it is not a regular file' });
    const most = isDatabase ? limits.userPositionBytes : limits.userPositionTextBytes;
    if (found.size > most) {
      const problem = `more than ${formatBytes(most)}${isDatabase ? '' : ': use an .mmdb file'}`;
      return refused({ line: null, problem });
    }
    const content = await readFile(this.#path);
    return isDatabase ? ok(new CityDatabase(content)) : NetworkTable.parse(content.toString());
  }

  #reject({ line, problem }: FileProblem): void {
    const kept =
      this.#positions === null ? 'no positions are known' : 'keeping the previous positions';
    this.#components.logger.warn(
      { file: this.#path, ...(line !== null && { line }), problem },
      `cannot read user positions; ${kept}`,
    );
  }
}
