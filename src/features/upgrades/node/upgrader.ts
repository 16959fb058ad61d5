/**
 * The node's side of an upgrade (ADR 0035). Each process has one upgrader, whatever the node's
 * role, which is loaded when the first order arrives.
 */

import { createHash } from 'node:crypto';
import { codedFileError } from '../../../adapters/file-store/files.ts';
import { CONFIRMED, LAUNCH, type LaunchVariables } from '../../../adapters/versions/launch.ts';
import { readPackage } from '../../../adapters/versions/package-file.ts';
import { VersionFolders } from '../../../adapters/versions/version-folders.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { isNewer } from '../../../core/base/versions.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { PROTOCOL_VERSION } from '../../../core/model/protocol-version.ts';
import { type BlobReference, blobOf } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { UpgradeOrder, UpgradeReport } from '../core/schema.ts';

/** Time for the response to an order to be sent before the node stops. */
const RESPONSE_MS = 200;
const PLATFORM = `${process.platform}-${process.arch}`;

export interface UpgraderComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Stops the node, and then calls `replace`. */
  readonly restart: (replace: () => never) => void;
}

export interface UpgraderInit {
  readonly directory: string;
  readonly version: string;
  readonly launch: LaunchVariables;
}

export type FetchBlob = (blob: BlobReference) => Promise<AsyncIterable<Uint8Array>>;

type UpgraderState =
  | { readonly phase: 'idle' | 'restarting' | 'trial' }
  | { readonly phase: 'preparing'; readonly sha256: string; receivedBytes: number }
  | { readonly phase: 'prepared'; readonly sha256: string; readonly replace: () => never }
  | { readonly phase: 'failed'; readonly problem: string };

export class Upgrader {
  readonly #components: UpgraderComponents;
  readonly #init: UpgraderInit;
  #state: UpgraderState;

  constructor(components: UpgraderComponents, init: UpgraderInit) {
    this.#components = components;
    this.#init = init;
    const { failure, previous } = init.launch;
    this.#state =
      failure === undefined
        ? { phase: previous === undefined ? 'idle' : 'trial' }
        : { phase: 'failed', problem: `${failure}, so the node rolled back to ${init.version}` };
  }

  /** Throws `conflict` if another upgrade is under way. */
  carryOut(order: UpgradeOrder, fetch: FetchBlob): UpgradeReport {
    const before = this.#report();
    switch (order.step) {
      case 'report':
        break;
      case 'prepare':
        this.#prepare(order, fetch);
        break;
      case 'restart':
        this.#restart(order);
        break;
      case 'confirm':
        this.#confirm(order);
        break;
      case 'cancel':
        if (before.phase === 'failed') this.#state = { phase: 'idle' };
        return before;
      default:
        unreachable(order.step);
    }
    return this.#report();
  }

  #report(): UpgradeReport {
    const state = this.#state;
    return {
      version: this.#init.version,
      platform: PLATFORM,
      phase: state.phase,
      receivedBytes: state.phase === 'preparing' ? state.receivedBytes : 0,
      problem: state.phase === 'failed' ? reportedReason(state.problem) : '',
    };
  }

  #prepare(order: UpgradeOrder, fetch: FetchBlob): void {
    const { sha256 } = order.package;
    const { phase } = this.#state;
    if (order.version === this.#init.version) return;
    if ('sha256' in this.#state && this.#state.sha256 === sha256) return;
    if (phase === 'preparing' || phase === 'restarting' || phase === 'trial')
      throw new CodedError('conflict', 'another upgrade of this node is in progress');
    const progress = { phase: 'preparing' as const, sha256, receivedBytes: 0 };
    this.#state = progress;
    this.#install(order, fetch, progress).then(
      (replace) => {
        this.#state = { phase: 'prepared', sha256, replace };
      },
      (error: unknown) => {
        const problem = error instanceof Error ? error.message : String(error);
        this.#components.logger.warn({ problem }, `cannot prepare version ${order.version}`);
        this.#state = { phase: 'failed', problem };
      },
    );
  }

  /** Installs the new version, and resolves to a function that starts it. */
  async #install(
    order: UpgradeOrder,
    fetch: FetchBlob,
    progress: { receivedBytes: number },
  ): Promise<() => never> {
    const { directory, launch, version: ownVersion } = this.#init;
    if (launch.installed === undefined)
      throw new CodedError(
        'conflict',
        'the node cannot restart itself, because it was not started by bin/tendril',
      );
    if (isNewer(launch.installed, order.version))
      throw new CodedError(
        'conflict',
        `the newer version ${launch.installed} is installed on the node`,
      );
    // Load this native module now, so that a load failure aborts the upgrade before the node stops.
    const { checkReplaceable, replaceProcess } = await import(
      '../../../adapters/versions/replace-process.ts'
    );
    await checkReplaceable();
    const { files, platform, version } = await readPackage(await download(order, fetch, progress));
    if (platform !== PLATFORM || version !== order.version)
      throw new CodedError(
        'invalid_package',
        `it contains ${version} for ${platform}, but the node expects ${order.version} for ${PLATFORM}`,
      );
    const folders = new VersionFolders(directory);
    try {
      await folders.keepOnly(ownVersion);
      await folders.unpack(version, files);
    } catch (error) {
      await folders.keepOnly(ownVersion).catch(() => undefined); // the disk may be full
      throw codedFileError(error);
    }
    const request = { [LAUNCH.next]: version, [LAUNCH.previous]: String(PROTOCOL_VERSION) };
    return () => replaceProcess({ ...process.env, ...request });
  }

  #restart({ package: { sha256 }, version }: UpgradeOrder): void {
    const { clock, logger, restart } = this.#components;
    const state = this.#state;
    if (state.phase !== 'prepared') return;
    if (state.sha256 !== sha256)
      throw new CodedError('conflict', 'another upgrade has prepared its package on this node');
    this.#state = { phase: 'restarting' };
    logger.info({ version }, 'starting a new version on trial');
    clock.startTimer(RESPONSE_MS, () => restart(state.replace));
  }

  #confirm({ version }: UpgradeOrder): void {
    const { clock, logger } = this.#components;
    if (this.#state.phase !== 'trial' || version !== this.#init.version) return;
    this.#state = { phase: 'restarting' };
    logger.info({ version }, 'the version has passed its trial');
    clock.startTimer(RESPONSE_MS, () => process.send?.(CONFIRMED));
  }
}

/**
 * Downloads the package and verifies it. The check is needed because the blob store forwards bytes
 * before it has verified them.
 */
async function download(
  { package: file }: UpgradeOrder,
  fetch: FetchBlob,
  progress: { receivedBytes: number },
): Promise<Buffer> {
  if (file.bytes > limits.packageBytes)
    throw new CodedError('invalid_package', `it has over ${limits.packageBytes} bytes`);
  const chunks: Uint8Array[] = [];
  for await (const chunk of await fetch(blobOf(file))) {
    chunks.push(chunk);
    progress.receivedBytes += chunk.length;
  }
  const packed = Buffer.concat(chunks);
  if (createHash('sha256').update(packed).digest('hex') !== file.sha256)
    throw new CodedError('artifact_damaged', "the package's hash does not match");
  return packed;
}
