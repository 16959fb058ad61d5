/**
 * Serves the steps of moves on a node, and keeps a mark on disk for each copy whose fate the
 * coordinator has yet to announce (ADR 0032).
 *
 *  - moves/lock-outlives-restart: Once a source has confirmed its lock, nothing starts with its
 *    copy until the coordinator or an operator removes the lock.
 *  - moves/delete-only-marked: A move deletes only what it has locked or installed on this node.
 */

import * as z from 'zod/mini';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { unreachable } from '../../../core/base/assert.ts';
import { splitLevel } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import type { Logger } from '../../../ports/logger.ts';
import { readEvenIfDamaged, type Store } from '../../../ports/store.ts';
import { moveLimits } from '../core/limits.ts';
import { MARKS_DOCUMENT } from '../core/names.ts';
import {
  type ControlStep,
  type MovedData,
  type MoveOrder,
  movedDataSchema,
  type StepResponse,
} from '../core/schema.ts';
import { holdOf, NodeTransfer, type NodeTransferComponents } from './node-transfer.ts';

/** The second one is a spare copy, because a lost lock could lead to two writers. */
const DOCUMENTS = [MARKS_DOCUMENT, 'moves-spare.json'];
const LOCKED = 'its data is locked until the orchestrator confirms or cancels its move';

const markSchema = z.object({ data: movedDataSchema, side: z.enum(['source', 'target']) });
type CopyMark = z.output<typeof markSchema>;

export interface NodeMovesComponents extends NodeTransferComponents {
  readonly logger: Logger;
  readonly store: Store;
}

export class NodeMoves {
  readonly #components: NodeMovesComponents;
  /** Ended transfers stay here, so that a delayed step cannot lock the data again. */
  readonly #transfers = new Map<string, NodeTransfer>();
  readonly #marks = new Map<string, CopyMark & { readonly release: () => void }>();
  readonly #queue = new KeyedQueue();
  readonly #writes = new SerialQueue();

  constructor(components: NodeMovesComponents) {
    this.#components = components;
  }

  /** Call this before any instance starts. */
  async readMarks(): Promise<void> {
    const { logger, store } = this.#components;
    for (const name of DOCUMENTS) {
      const stored = await readEvenIfDamaged(store, name);
      if (stored === null) return;
      const marks = z.array(markSchema).safeParse(parseJson(Buffer.from(stored).toString())).data;
      for (const mark of marks ?? []) this.#noteMark(mark);
      if (marks) return;
      logger.warn({ name }, 'a document with the marks of moves is damaged');
    }
  }

  async run(step: ControlStep, { data, releases }: MoveOrder): Promise<StepResponse> {
    await this.#run(step, data);
    if (step === 'install') this.#noteReleases(data, releases);
    const own = step === 'stop' ? this.#listReleases(data) : undefined;
    return { isMarked: this.#marks.has(data.id), releases: own };
  }

  async stop(): Promise<void> {
    for (const transfer of this.#transfers.values()) await transfer.end();
  }

  findTransfer(data: MovedData): NodeTransfer {
    const transfer = this.#transfers.get(data.id) ?? new NodeTransfer(this.#components, data);
    this.#transfers.set(data.id, transfer);
    for (const [id, oldest] of [...this.#transfers].slice(0, -moveLimits.openMoves)) {
      this.#transfers.delete(id);
      void oldest.end();
    }
    return transfer;
  }

  #run(step: ControlStep, data: MovedData): Promise<void> {
    const transfer = this.findTransfer(data);
    switch (step) {
      case 'wait':
        return transfer.waitForProgram();
      case 'stop':
        return transfer.stopServices();
      case 'install':
        return transfer.install(() => this.#setMark(data.id, { data, side: 'target' }));
      case 'lock':
        return transfer.lock(() => this.#setMark(data.id, { data, side: 'source' }));
      case 'end':
        return this.#queue.run(data.id, () => this.#end(transfer, data));
      case 'keep':
        return this.#queue.run(data.id, () => this.#setMark(data.id, null));
      case 'discard':
        return this.#queue.run(data.id, () => this.#discard(data.id));
      case 'unlock':
        return this.#unlock(data.owners);
      default:
        return unreachable(step);
    }
  }

  #listReleases(data: MovedData): MoveOrder['releases'] {
    return this.#components.agent.core.migrated
      .findByVolumes(listVolumes(data))
      .flatMap(({ application, releases }) =>
        releases.map((record) => ({ application: splitLevel(application).name, record })),
      )
      .slice(0, limits.dataReleases);
  }

  #noteReleases({ owners }: MovedData, moved: MoveOrder['releases'] = []): void {
    const { level } = splitLevel(owners[0] ?? '');
    for (const [name, own] of Map.groupBy(moved, (one) => one.application)) {
      const application = level === 0 ? name : `${name}.${level}`;
      const releases = own.map(({ record }) => record);
      this.#components.agent.noteData({ type: 'dataReplaced', application, releases });
    }
  }

  async #end(transfer: NodeTransfer, data: MovedData): Promise<void> {
    const { agent, drafts } = this.#components;
    await transfer.end();
    if (this.#marks.get(data.id)?.side !== 'target') return;
    await drafts.finishInstallation(data); // otherwise, the volumes could appear after `discard`
    await agent.volumes.refresh();
  }

  /** The source's host folders stay, because programs outside tendril may use them. */
  async #discard(id: string): Promise<void> {
    const { agent, drafts } = this.#components;
    const mark = this.#marks.get(id);
    if (!mark) return;
    for (const volume of listVolumes(mark.data)) {
      const [owner = '', name = ''] = volume.split('/');
      await agent.volumes.remove(owner, name);
    }
    if (mark.side === 'target') await drafts.emptyHostFolders(mark.data);
    await this.#setMark(id, null);
  }

  async #unlock(owners: readonly string[]): Promise<void> {
    for (const [id, { data, side }] of this.#marks)
      if (side === 'source' && owners.some((owner) => data.owners.includes(owner)))
        await this.#queue.run(id, () => this.#setMark(id, null));
  }

  #setMark(id: string, mark: CopyMark | null): Promise<void> {
    const { store } = this.#components;
    return this.#writes.run(async () => {
      const before = this.#marks.get(id);
      const all = [...this.#marks.values(), mark].filter((one) => one && one !== before);
      for (const name of DOCUMENTS.toReversed())
        if (all.length > 0) await store.write(name, Buffer.from(JSON.stringify(all)));
        else await store.remove(name);
      if (mark) this.#noteMark(mark);
      else this.#marks.delete(id);
      before?.release();
    });
  }

  #noteMark(mark: CopyMark): void {
    const { holds } = this.#components.agent;
    const release = mark.side === 'source' ? holds.keep(holdOf(mark.data, LOCKED)) : () => {};
    this.#marks.set(mark.data.id, { ...mark, release });
  }
}

/** Includes the records of the host folders. */
function listVolumes({ hostFolders, owners, volumes }: MovedData): string[] {
  const records = hostFolders.length > 0 ? owners.map((one) => `${one}/${HOST_FOLDERS}`) : [];
  return [...volumes, ...records];
}
