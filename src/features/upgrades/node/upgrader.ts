/**
 * The node's side of an upgrade (ADR 0045). Each process has one upgrader, whatever the node's
 * role, which is loaded when the first order arrives.
 */

import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { codedFileError } from '../../../adapters/file-store/files.ts';
import { CONFIRMED, LAUNCH, type LaunchVariables } from '../../../adapters/versions/launch.ts';
import { readFiles, readPackage } from '../../../adapters/versions/package-file.ts';
import { VersionFolders } from '../../../adapters/versions/version-folders.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { isNewer } from '../../../core/base/versions.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { PROTOCOL_VERSION } from '../../../core/model/protocol-version.ts';
import { blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { ArtifactPlacer } from '../../artifacts/node/artifact-loader.ts';
import { callAgent } from '../../pairs/node/agent-client.ts';
import { isPairedNode } from '../../pairs/node/paths.ts';
import type { UpgradeOrder, UpgradeReport } from '../core/schema.ts';
import type { PinnedKey } from './upgrade-keys.ts';

/** Time for the response to an order to be sent before the node stops. */
const RESPONSE_MS = 200;
const PLATFORM = `${process.platform}-${process.arch}`;

export interface UpgraderComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Without a key, the node accepts unsigned packages. */
  readonly key?: PinnedKey | undefined;
  /** Stops the node, and then calls `replace`. */
  readonly restart: (replace: () => never) => void;
}

export interface UpgraderInit {
  readonly directory: string;
  readonly version: string;
  readonly launch: LaunchVariables;
}

export type FetchBlob = ArtifactPlacer['fetchPackage'];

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

  /** Rejects with `conflict` if another upgrade is under way. */
  async carryOut(order: UpgradeOrder, fetch: FetchBlob): Promise<UpgradeReport> {
    await this.#components.key?.follow(order.rotations ?? []);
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
      nodeVersion: process.versions.node,
      phase: state.phase,
      uptimeMs: Math.round(process.uptime() * 1_000),
      key: this.#components.key?.current,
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
    this.#components.key?.requireSignature(order);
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
    const { checkNodeStarts, checkReplaceable, replaceProcess } = await import(
      '../../../adapters/versions/replace-process.ts'
    );
    await checkReplaceable();
    const program = startDownload(order.package, limits.packageBytes, fetch, progress);
    const packed = Buffer.concat(await Readable.from(program.chunks).toArray());
    program.verify();
    const {
      files,
      nodeVersion = process.versions.node,
      platform,
      version,
    } = await readPackage(packed);
    if (platform !== PLATFORM || version !== order.version)
      throw new CodedError(
        'invalid_package',
        `it contains ${version} for ${platform}, but the node expects ${order.version} for ${PLATFORM}`,
      );
    const folders = new VersionFolders(directory);
    try {
      await folders.keepOnly(ownVersion);
      if (nodeVersion !== process.versions.node) {
        if (!order.nodejs) throw new CodedError('invalid_package', `it lacks Node ${nodeVersion}`);
        const { fullPackageBytes: maxBytes } = limits;
        const { chunks, verify } = startDownload(order.nodejs, maxBytes, fetch, progress);
        await folders.unpackNode(nodeVersion, readFiles(chunks, maxBytes), (build) => {
          verify();
          return checkNodeStarts(build);
        });
      }
      await folders.unpack(version, files, nodeVersion);
    } catch (error) {
      await folders.keepOnly(ownVersion).catch(() => undefined); // the disk may be full
      throw error instanceof CodedError ? error : codedFileError(error);
    }
    if (isPairedNode()) await callAgent('upgradeStandby', { version });
    const request = { [LAUNCH.next]: version, [LAUNCH.previous]: String(PROTOCOL_VERSION) };
    return () => replaceProcess({ ...process.env, ...request });
  }

  #restart(order: UpgradeOrder): void {
    const { clock, key, logger, restart } = this.#components;
    const state = this.#state;
    if (state.phase !== 'prepared') return;
    key?.requireSignature(order); // the key may have been rotated since
    if (state.sha256 !== order.package.sha256)
      throw new CodedError('conflict', 'another upgrade has prepared its package on this node');
    this.#state = { phase: 'restarting' };
    logger.info({ version: order.version }, 'starting a new version on trial');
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
 * Call `verify` before using the chunks, because the signature covers only their hash. It is a
 * separate step, since gunzip may stop reading before the end.
 */
function startDownload(
  file: FileBlob,
  maxBytes: number,
  fetch: FetchBlob,
  progress: { receivedBytes: number },
): { readonly chunks: AsyncIterable<Uint8Array>; verify(): void } {
  if (file.bytes > maxBytes)
    throw new CodedError('invalid_package', `it has over ${maxBytes} bytes`);
  const hash = createHash('sha256');
  async function* read(): AsyncGenerator<Uint8Array> {
    const before = progress.receivedBytes;
    const onProgress = (receivedBytes: number) => {
      progress.receivedBytes = before + receivedBytes;
    };
    for await (const chunk of await fetch(blobOf(file), { onProgress })) {
      hash.update(chunk);
      yield chunk;
    }
  }
  const verify = () => {
    if (hash.digest('hex') !== file.sha256)
      throw new CodedError('artifact_damaged', "the package's hash does not match");
  };
  return { chunks: read(), verify };
}
