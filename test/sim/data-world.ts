/**
 * A real orchestrator core whose nodes keep their volumes in real folders. Each program names its
 * data when it finds none, so a test can tell which data an instance got.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { FileStore } from '../../src/adapters/file-store/store.ts';
import { FileVolumeFolders } from '../../src/adapters/native/volume-folders.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import type { Assignment, InstanceReport } from '../../src/core/model/messages/messages.ts';
import type { ClientRequest } from '../../src/core/model/requests.ts';
import { reportOf, TestOrchestrator } from '../../src/core/orchestrator/testing/site.ts';

interface Box {
  readonly directory: string;
  folders: FileVolumeFolders;
  /** The data of each running instance. */
  readonly running: Map<string, string>;
  reported: readonly string[];
}

export class DataWorld {
  readonly site = new TestOrchestrator();
  readonly boxes = new Map<string, Box>();
  /** Why each instance that does not run is waiting on its node. */
  readonly reasons = new Map<string, string>();
  /** Called before an instance starts without data. */
  onEmptyStart = (_id: string) => {};
  // In memory, because the node syncs every change.
  readonly #directory = mkdtempSync('/dev/shm/tendril-data-');
  #created = 0;

  constructor(...nodes: readonly string[]) {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
    for (const node of nodes) this.join(node);
  }

  /** Such as `data-1 on a`. */
  get serving(): string[] {
    return [...this.boxes].flatMap(([name, { running }]) =>
      [...running.values()].map((data) => `${data} on ${name}`),
    );
  }

  join(name: string): void {
    const directory = join(this.#directory, name);
    const folders = openFolders(directory);
    this.boxes.set(name, { directory, folders, running: new Map(), reported: [] });
    this.site.node(name);
  }

  powerCut(name: string): void {
    const box = this.boxes.get(name);
    if (box) box.folders = openFolders(box.directory);
    box?.running.clear();
  }

  async request(request: ClientRequest) {
    const outcome = this.site.request(request);
    if (request.type === 'removeChild' && outcome?.ok) this.boxes.delete(request.child);
    await this.settle();
    return outcome;
  }

  async settle(): Promise<void> {
    for (let round = 0; round < 6; round += 1) {
      for (const [name, box] of this.boxes) await this.#follow(name, box);
      this.site.pass(1_000, ...this.boxes.keys());
    }
  }

  async #follow(name: string, box: Box): Promise<void> {
    const wanted = [...(this.site.told.get(name)?.values() ?? [])] as Assignment[];
    const gone = box.reported.filter((id) => !wanted.some((one) => one.id === id));
    for (const id of gone) {
      box.running.delete(id);
      this.reasons.delete(id);
      await box.folders.markUnused(id);
    }
    const reports: InstanceReport[] = [];
    for (const assignment of wanted) reports.push(await this.#start(box, assignment));
    box.reported = wanted.map(({ id }) => id);
    this.site.report(name, reports, gone, { volumes: [...(await box.folders.list())] });
  }

  async #start({ folders, running }: Box, assignment: Assignment): Promise<InstanceReport> {
    const { id, isStaging } = assignment;
    this.reasons.delete(id);
    try {
      if (isStaging) await folders.check(assignment);
      if (isStaging) return { ...reportOf(id, 'SCHEDULED_NODE'), isStaged: true };
      if (running.has(id)) return reportOf(id, 'RUNNING');
      const [volume] = await folders.place(assignment);
      const file = join(volume?.source ?? '', 'rows');
      if (!existsSync(file)) {
        this.onEmptyStart(id);
        writeFileSync(file, `data-${++this.#created}`);
      }
      running.set(id, readFileSync(file, 'utf8'));
      await folders.markUsed(assignment);
      return reportOf(id, 'RUNNING');
    } catch (error) {
      if (!(error instanceof CodedError)) throw error;
      this.reasons.set(id, error.message);
      return { ...reportOf(id, 'SCHEDULED_NODE', error.message), isDeferred: true };
    }
  }
}

function openFolders(directory: string): FileVolumeFolders {
  return new FileVolumeFolders((path) => new FileStore(path), directory);
}
