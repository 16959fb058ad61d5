/** Connects the streams of steps to a node's moves, and to its files. */
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { FileStore } from '../../../adapters/file-store/store.ts';
import { runInSandbox } from '../../../adapters/native/linux/data-sandbox.ts';
import type { StreamRequest } from '../../../adapters/streams/tunnel.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { whileSpaceLasts } from '../../../data/node/disk-space.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import { draftPathOf } from '../../../ports/volume-folders.ts';
import { MOVE_HEADER } from '../core/names.ts';
import type { CopyOrder, MovedData } from '../core/schema.ts';
import { runCopyProgram } from './copy-programs.ts';
import { checkTarget, listSeededVolumes, locateSources, type MoveHost } from './move-folders.ts';
import { NodeMoves } from './node-moves.ts';
import type { MoveDrafts } from './node-transfer.ts';
import {
  describeStepError,
  formatStepResponse,
  isTransient,
  parseMoveOrder,
} from './step-streams.ts';

export interface StepServerComponents extends MoveHost {
  readonly clock: Clock;
  readonly logger: Logger;
}

export class StepServer {
  readonly moves: NodeMoves;
  readonly #components: StepServerComponents;
  readonly #drafts: FolderDrafts;

  constructor(components: StepServerComponents) {
    const store = new FileStore(join(components.directory, 'documents'));
    this.#components = components;
    this.#drafts = new FolderDrafts(components);
    this.moves = new NodeMoves({ ...components, drafts: this.#drafts, store });
  }

  /** Never rejects. */
  async serve(request: StreamRequest): Promise<void> {
    const stream = request.accept();
    try {
      const order = parseMoveOrder(request.headers[MOVE_HEADER]);
      const { data, isLastPass, step } = order;
      const transfer = this.moves.findTransfer(data);
      this.#components.logger.info({ move: data.id, step, isLastPass }, 'a step of a move begins');
      if (step === 'list' || step === 'compare' || step === 'send' || step === 'receive') {
        const copy = (signal: AbortSignal) => this.#copy({ ...order, step }, stream, signal);
        await transfer.runProgram(order, copy).catch(() => stream.resume().end());
        return;
      }
      if (step === 'stop')
        stream.on('data', () => transfer.noteHeartbeat()).once('close', () => void transfer.end());
      stream.resume().write(formatStepResponse(await this.moves.run(step, order)));
      if (step !== 'stop') stream.end();
    } catch (cause) {
      const message = reportedReason(describeStepError(cause));
      const error = { message, isTransient: isTransient(cause) };
      stream.resume().end(formatStepResponse({ error }));
    }
  }

  async #copy(order: CopyOrder, stream: Duplex, signal: AbortSignal): Promise<void> {
    const { data, step } = order;
    if (step === 'list' || step === 'send') {
      const paths = await locateSources(this.#components, data);
      const mounts = paths.map((source, at) => ({ source, target: `/data/${at}` }));
      return runCopyProgram(order, mounts, stream, signal);
    }
    await checkTarget(this.#components, data);
    const draft = await this.#drafts.open(data);
    const mounts = [...data.volumes, ...data.hostFolders]
      .map((name, at) => ({ source: join(draft, draftPathOf(name)), target: `/data/${at}` }))
      .concat({ source: join(draft, 'work'), target: '/work' })
      .map((mount) => ({ ...mount, isWritable: true }));
    for (const { source } of mounts) await mkdir(source, { recursive: true });
    await whileSpaceLasts({ clock: this.#components.clock, signal }, draft, (watched) =>
      runCopyProgram(order, mounts, stream, watched),
    );
  }
}

/** No application can have this name. */
function draftNameOf({ id }: MovedData): string {
  return `move_${id}`;
}

class FolderDrafts implements MoveDrafts {
  readonly #host: MoveHost;
  readonly #open = new Map<string, { readonly path: string; remove(): Promise<void> }>();

  constructor(host: MoveHost) {
    this.#host = host;
  }

  /** Resolves with the folder of the draft, which stays until `remove`. */
  open(data: MovedData): Promise<string> {
    const known = this.#open.get(data.id);
    if (known) return Promise.resolve(known.path);
    return new Promise((resolve, reject) => {
      const keepOpen = (path: string) =>
        new Promise<void>((close) => {
          this.#open.set(data.id, {
            path,
            remove: () => Promise.resolve(close()).then(() => done),
          });
          resolve(path);
        });
      const { files } = this.#host.agent.volumes;
      const done: Promise<void> = files.withDraft(draftNameOf(data), keepOpen).catch(reject);
    });
  }

  async remove({ id }: MovedData): Promise<void> {
    await this.#open.get(id)?.remove();
    this.#open.delete(id);
  }

  async install(data: MovedData, mark: () => Promise<void>): Promise<void> {
    const { hostFolders, volumes } = data;
    await checkTarget(this.#host, data);
    await mark();
    const { files } = this.#host.agent.volumes;
    const seeded = listSeededVolumes(this.#host);
    await files.replace({ application: draftNameOf(data), volumes, hostFolders, seeded });
  }

  finishInstallation(data: MovedData): Promise<void> {
    return this.#host.agent.volumes.files.finishReplacement(draftNameOf(data));
  }

  async emptyHostFolders({ hostFolders }: MovedData): Promise<void> {
    for (const source of hostFolders.filter(existsSync))
      await runInSandbox({
        command: ['find', '/folder', '-mindepth', '1', '-delete'],
        mounts: [{ source, target: '/folder', isWritable: true }],
      });
  }
}
