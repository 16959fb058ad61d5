/**
 * Records whether a container or a process last had a service's volumes since the machine booted
 * (ADR 0041). A process can pass a descriptor of its volume to any other process, which could later
 * reach a container's Unix socket through it. Descriptors cannot be revoked or reliably found.
 *
 *  - volumes/no-process-beside-container: A container gets the volumes of a process only while no
 *    process instance runs on the machine, or after a reboot. Once containers have shared a
 *    volume or a network stack, a process gets the volumes of a container only after a reboot.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import type { RuntimeName } from '../../../core/model/spec/service.ts';
import { ioErrorCode } from '../../shared/linux/io-errors.ts';
import { runningUsers } from '../../shared/linux/proc.ts';
import { isInstanceId } from './service-user.ts';

type VolumeKind = 'container' | 'process';

export interface VolumeKindsInit {
  /** The directory of the records, which a reboot empties. */
  readonly directory: string;
  /** The generated user ids that have a running process. */
  readonly runningIds: () => readonly number[];
}

const ON_MACHINE: VolumeKindsInit = {
  directory: '/run/tendril/volume-kinds',
  runningIds: () => [...runningUsers()].filter(isInstanceId),
};

/** Each method takes the folder that contains a service's volumes. */
export class VolumeKinds {
  readonly #init: VolumeKindsInit;

  constructor(init = ON_MACHINE) {
    this.#init = init;
  }

  /**
   * Throws `conflict` if an update to `runtime` must not stop the service's current instance. This
   * includes an update from a container to a process, because it could not be rolled back.
   */
  checkUpdate(folder: string, runtime: RuntimeName, isSharing: boolean): void {
    const former = runtime === 'container' ? 'process' : 'container';
    if (!this.#wasUsedBy(folder, former)) return;
    if (isSharing || this.#hasSharing(folder)) throw refusalUntilReboot(folder);
    const ownId = statSync(folder).gid; // see provideVolumes
    if (this.#init.runningIds().some((id) => id !== ownId)) throw refusal(folder, former);
  }

  /** Throws `conflict` if an instance of `runtime` must not start with the volumes now. */
  checkStart(folder: string, runtime: RuntimeName): void {
    if (runtime !== 'container' && this.#wasUsedBy(folder, 'container') && this.#hasSharing(folder))
      throw refusalUntilReboot(folder);
    if (runtime !== 'container' || !this.#wasUsedBy(folder, 'process')) return;
    if (this.#init.runningIds().length > 0) throw refusal(folder, 'process');
  }

  /** Call this before an instance of `runtime` gets the volumes. */
  record(folder: string, runtime: RuntimeName): void {
    const isContainer = runtime === 'container';
    const path = this.#pathOf(folder, isContainer ? 'container' : 'process');
    try {
      rmSync(this.#pathOf(folder, isContainer ? 'process' : 'container'), { force: true });
      mkdirSync(this.#init.directory, { recursive: true });
      if (!existsSync(path)) writeFileSync(path, '');
    } catch (error) {
      if (!isContainer && !isDenied(error)) throw error;
    }
  }

  /** Call this with the node's directory of volumes, before a container shares sockets. */
  recordSharing(directory: string): void {
    try {
      for (const one of [directory, this.#init.directory]) mkdirSync(one, { recursive: true });
      const path = this.#pathOf(directory, 'sharing');
      if (!existsSync(path)) writeFileSync(path, '');
    } catch (error) {
      if (!isDenied(error)) throw error;
    }
  }

  #hasSharing(folder: string): boolean {
    return existsSync(this.#pathOf(dirname(folder), 'sharing'));
  }

  /** A record no longer counts once all volumes of the service have been deleted. */
  #wasUsedBy(folder: string, kind: VolumeKind): boolean {
    if (!existsSync(folder)) return false;
    return existsSync(this.#pathOf(folder, kind)) && readdirSync(folder).length > 0;
  }

  /** Identifies the folder by its inode, because an operator may rename it. */
  #pathOf(folder: string, kind: VolumeKind | 'sharing'): string {
    const { birthtimeNs, dev, ino } = statSync(folder, { bigint: true });
    return join(this.#init.directory, `${dev}-${ino}-${birthtimeNs}.${kind}`);
  }
}

function refusal(folder: string, former: VolumeKind): CodedError {
  const next = former === 'process' ? 'container' : 'process';
  return new CodedError(
    'conflict',
    `the volumes of ${basename(folder)} cannot pass from a ${former} to a ${next} while other processes run on the node; stop those services for the update, or see "Changing the runtime" in docs/how-to/volumes.md`,
  );
}

function refusalUntilReboot(folder: string): CodedError {
  return new CodedError(
    'conflict',
    `the volumes of ${basename(folder)} cannot pass between a process and a container on a node whose containers share volumes; delete the service, which keeps its data, then reboot the node and apply it again`,
  );
}

/** Without write access to /run, tendril cannot generate user ids either. */
function isDenied(error: unknown): boolean {
  return ['EACCES', 'EROFS'].includes(ioErrorCode(error) ?? '');
}
