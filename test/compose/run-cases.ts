/** Runs all cases at once on one machine, with Docker Compose or with Tendril. */
import { execFile } from 'node:child_process';
import { chmod, chown, cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { ComposeCase } from './cases.ts';
import type {
  ContainerObserver,
  ProbeContainer,
  ProbeObservation,
  ProbeView,
} from './container-view.ts';

const PARALLEL_COMMANDS = 4;
const COMMAND_LIMIT_MS = 180_000;
const POLL_MS = 500;
/** The remaining cases fail once no case has settled for this long. */
const STALL_MS = 90_000;

export type CasePhase = 'started' | 'updated';

/** The containers of a project by service. Further replicas are `NAME 2`, `NAME 3` and so on. */
export type ProjectView = Readonly<Record<string, ProbeView & { readonly restarted?: boolean }>>;

export interface CaseResult {
  /** Whether the tool rejected the project with the error that the case expects. */
  rejected?: true;
  started?: ProjectView;
  updated?: ProjectView;
  /** Why the case could not be completed. */
  failure?: string;
}

export interface CaseCommand {
  /** A copy of the case's folder. */
  readonly cwd: string;
  /** The variables of the user's shell. */
  readonly env: Readonly<Record<string, string>>;
}

export interface ComposeTool {
  /** Creates or updates the project. Rejects with the tool's output if that fails. */
  up(project: ComposeCase, command: CaseCommand): Promise<unknown>;
  /** Returns the container's service, or null if the container is not part of the project. */
  serviceOf(project: ComposeCase, container: ProbeContainer): string | null;
  isSettled(project: ComposeCase, phase: CasePhase, view: ProjectView): boolean;
}

interface CaseRun {
  readonly project: ComposeCase;
  readonly result: CaseResult;
  /** The runs of containers before the update. */
  runIds: readonly string[];
}

export class CaseRunner {
  readonly #tool: ComposeTool;
  readonly #observer: ContainerObserver;
  readonly #directory: string;

  /** `directory` is scratch space, which the caller removes. */
  constructor(tool: ComposeTool, init: { observer: ContainerObserver; directory: string }) {
    this.#tool = tool;
    this.#observer = init.observer;
    this.#directory = init.directory;
  }

  /** Returns the results by name. A case that fails does not affect the others. */
  async run(projects: readonly ComposeCase[]): Promise<ReadonlyMap<string, CaseResult>> {
    const runs = projects.map((project): CaseRun => ({ project, result: {}, runIds: [] }));
    const active = () => runs.filter(({ result }) => !result.failure && !result.rejected);
    const alone = runs.filter(({ project }) => project.startsAlone);
    const together = runs.filter(({ project }) => !project.startsAlone);
    await this.#runPhase('started', together);
    for (const run of alone) await this.#runPhase('started', [run]);
    const updates = active().filter(({ project }) => project.update);
    await this.#runPhase('updated', updates);
    // Look again, to catch a state that did not last, such as a one-shot service that runs twice.
    const containers = await this.#observer.list();
    for (const run of active())
      await this.#observe(run, run.project.update ? 'updated' : 'started', containers);
    return new Map(runs.map(({ project, result }) => [project.name, result]));
  }

  async #runPhase(phase: CasePhase, runs: readonly CaseRun[]): Promise<void> {
    const queue = runs.values();
    const work = async () => {
      for (const run of queue) await this.#up(run, phase);
    };
    await Promise.all(Array.from({ length: PARALLEL_COMMANDS }, work));

    const pending = new Set(runs.filter(({ result }) => !result.failure && !result.rejected));
    let deadlineMs = Date.now() + STALL_MS;
    while (pending.size > 0 && Date.now() < deadlineMs) {
      await delay(POLL_MS);
      const containers = await this.#observer.list();
      for (const run of pending) {
        // A container may be removed between the two requests.
        const view = await this.#observe(run, phase, containers).catch(() => null);
        if (!view || !this.#tool.isSettled(run.project, phase, view)) continue;
        pending.delete(run);
        deadlineMs = Date.now() + STALL_MS;
      }
    }
    for (const { result } of pending) result.failure = `did not settle after it was ${phase}`;
  }

  async #up({ project, result }: CaseRun, phase: CasePhase): Promise<void> {
    const update = phase === 'updated' ? project.update : undefined;
    const cwd = join(this.#directory, 'projects', project.name);
    await mkdir(cwd, { recursive: true });
    // Copy only missing files for an update, so that data in the project's folder stays.
    await cp(project.folder, cwd, { recursive: true, force: false });
    for (const [path, text] of Object.entries(update?.write ?? {}))
      await writeFile(join(cwd, path), text);
    for (const [path, mode] of Object.entries(project.modes))
      await chmod(join(cwd, path), Number.parseInt(mode, 8));
    for (const [path, owner] of Object.entries(project.owners)) {
      const [uid = 0, gid = 0] = owner.split(':').map(Number);
      await chown(join(cwd, path), uid, gid);
    }
    const HOST_FOLDER = join(this.#directory, 'host', project.name);
    try {
      await this.#tool.up(project, { cwd, env: { HOST_FOLDER, ...project.env, ...update?.env } });
      if (project.error) result.failure = 'was accepted';
    } catch (error) {
      // Paths contain the name of the case, which must not satisfy the pattern.
      const output = String(error).replaceAll(project.name, 'PROJECT');
      if (project.error && new RegExp(project.error, 'i').test(output)) result.rejected = true;
      else result.failure = output;
    }
  }

  async #observe(
    run: CaseRun,
    phase: CasePhase,
    containers: readonly ProbeContainer[],
  ): Promise<ProjectView> {
    const found: (ProbeObservation & { service: string })[] = [];
    for (const container of containers) {
      const service = this.#tool.serviceOf(run.project, container);
      if (service === null) continue;
      const one = await this.#observer.observe(container.Id, run.project.inspect);
      found.push({ ...one, service });
    }
    const view: Record<string, ProjectView[string]> = {};
    const counts = new Map<string, number>();
    for (const { runId, service, view: container } of found) {
      const count = (counts.get(service) ?? 0) + 1;
      counts.set(service, count);
      view[count === 1 ? service : `${service} ${count}`] =
        phase === 'updated' ? { ...container, restarted: !run.runIds.includes(runId) } : container;
    }
    if (phase === 'started') run.runIds = found.map(({ runId }) => runId);
    run.result[phase] = view;
    return view;
  }
}

/** The flags that select a case's files and profiles. */
export function selectionFlags({ files, profiles }: ComposeCase): string[] {
  return [
    ...files.flatMap((file) => ['-f', file]),
    ...profiles.flatMap((profile) => ['--profile', profile]),
  ];
}

/**
 * Runs a program with only `PATH` and the given variables. Resolves with its output, or rejects
 * with an error whose message is the output.
 */
export function runTool(
  [program = '', ...words]: readonly string[],
  { cwd, env }: CaseCommand,
): Promise<string> {
  const options = { cwd, env: { PATH: process.env.PATH, ...env }, timeout: COMMAND_LIMIT_MS };
  return new Promise((resolve, reject) => {
    execFile(program, words, options, (error, stdout, stderr) => {
      if (error) reject(new Error(stdout + stderr || error.message));
      else resolve(stdout);
    }).stdin?.end();
  });
}
