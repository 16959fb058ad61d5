/**
 * Keeps track of a node's drafts, and of the replacements that are committed but not finished
 * (volumes/replace-all-or-nothing). The steps are in volume-replacements.ts, which most nodes never
 * load.
 */

import { existsSync } from 'node:fs';
import { mkdir, readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { dataUserOf } from '../../data/core/application-data.ts';
import { createReplacementHold, isHeldBy } from '../../data/core/holds.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import { replaceFile } from '../../io/replace-file.ts';
import { DRAFTS, type VolumeFiles, type VolumeReplacement } from '../../ports/volume-folders.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';

const COMMITTED = '.committed';

const loadSteps = () => import('./volume-replacements.ts');

export class DraftedVolumeFiles implements VolumeFiles {
  readonly #directory: string;
  readonly #markReplaced: (plan: VolumeReplacement) => Promise<void>;
  /** The applications whose draft is in use. */
  readonly #drafting = new Set<string>();
  /** The replacements that are being finished, by application. */
  readonly #finishing = new Map<string, VolumeReplacement>();
  readonly #queue = new KeyedQueue();
  #isResumeDue = true;

  constructor(directory: string, markReplaced: (plan: VolumeReplacement) => Promise<void>) {
    this.#directory = directory;
    this.#markReplaced = markReplaced;
  }

  locate(volume: string): Promise<string> {
    return realpath(join(this.#directory, volume));
  }

  async withDraft<T>(application: string, work: (draft: string) => Promise<T>): Promise<T> {
    if (this.#drafting.has(application))
      throw new CodedError('conflict', `the node is already preparing new data for ${application}`);
    this.#drafting.add(application);
    try {
      const draft = join(this.#directory, DRAFTS, application, 'data');
      await this.finishReplacement(application);
      await this.#removeDraft(application);
      await mkdir(draft, { recursive: true, mode: 0o700 });
      return await work(await realpath(draft));
    } finally {
      await this.#removeDraft(application).catch(() => undefined);
      this.#drafting.delete(application);
    }
  }

  async replace(plan: VolumeReplacement): Promise<void> {
    const committed = join(this.#directory, COMMITTED, plan.application);
    await (await loadSteps()).commitReplacement(this.#directory, committed, plan);
    await this.finishReplacement(plan.application);
  }

  isReplacing(volume: string): boolean {
    return [...this.#finishing.values()].some(({ volumes }) => volumes.includes(volume));
  }

  /** Finishes the committed replacements that concern the instance. Rejects if that fails. */
  async requireFinished(assignment: Assignment): Promise<void> {
    for (const application of await this.#listApplications(COMMITTED)) {
      const plan = await (await loadSteps())
        .readPlan(join(this.#directory, COMMITTED, application))
        .catch(() => ({ application, volumes: [], hostFolders: [] }));
      if (isHeldBy(createReplacementHold(plan), dataUserOf(assignment)))
        await this.finishReplacement(application);
    }
  }

  /** Finishes or deletes what a crash or a failure has left. Never rejects. */
  async resume(): Promise<void> {
    if (!this.#isResumeDue) return;
    this.#isResumeDue = false;
    for (const application of await this.#listApplications(COMMITTED))
      await this.finishReplacement(application).catch(() => undefined);
    for (const application of await this.#listApplications(DRAFTS))
      if (!this.#drafting.has(application))
        await this.#removeDraft(application).catch(() => undefined);
  }

  finishReplacement(application: string): Promise<void> {
    const committed = join(this.#directory, COMMITTED, application);
    return this.#queue.run(application, async () => {
      if (!existsSync(committed)) return;
      try {
        const { applyReplacement, endReplacement, readPlan } = await loadSteps();
        const plan = await readPlan(committed);
        this.#finishing.set(application, plan);
        await applyReplacement(this.#directory, committed, plan);
        await this.#markReplaced(plan);
        // A disk without space for the receipt must not keep the application stopped.
        if (plan.receipt) await replaceFile(plan.receipt, '').catch(() => undefined);
        await endReplacement(this.#directory, committed);
      } catch (error) {
        if (error instanceof CodedError) throw error;
        throw fileFailure(error, `the new data of ${application}`);
      } finally {
        this.#finishing.delete(application);
        this.#isResumeDue = true;
      }
    });
  }

  #removeDraft(application: string): Promise<void> {
    const draft = join(this.#directory, DRAFTS, application);
    return this.#queue.run(application, () => removeFolder(draft));
  }

  #listApplications(folder: string): Promise<readonly string[]> {
    return readdir(join(this.#directory, folder)).catch(() => []);
  }
}
