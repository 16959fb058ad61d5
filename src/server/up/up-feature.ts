/** What a feature adds to the process of `tendril up` (`src/features/up.ts`). */

import type { RecentLines } from '../../adapters/log-lines/recent-lines.ts';
import type { LaunchVariables } from '../../adapters/versions/launch.ts';
import type { CommandEntry } from '../../cli/command-list.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { Store } from '../../ports/store.ts';
import type { NodeComponents, NodeParts, NodeSettings } from './run-node.ts';

export interface UpFeature<Service = unknown> {
  /** Commands that need adapters, and therefore cannot be in `src/features/cli.ts`. */
  readonly commands?: readonly CommandEntry[];
  /**
   * Runs `tendril up` as something other than a node, before any code of a node is loaded.
   * Resolves to the exit code, or to null if this process should be a node.
   */
  runInstead?(words: readonly string[], software: string): Promise<number | null>;
  /**
   * Runs the node in place of a plain worker or orchestrator. Returns null if the node's profile is
   * not one for this feature.
   */
  runNode?(components: NodeComponents, settings: NodeSettings): Promise<NodeParts> | null;
  /** Creates the object that the feature's parts share for the lifetime of the process. */
  createService(process: ProcessContext): Service;
}

export interface ProcessControl {
  /** What the launcher has passed to this process. */
  readonly launch: LaunchVariables;
  /** The latest lines of this process's log. */
  readonly recentLines: RecentLines;
  /** Resolves once all parts of the node have started. */
  readonly untilStarted: () => Promise<unknown>;
  /** Stops the node, and then calls `replace`. */
  readonly restart: (replace: () => never) => void;
}

export interface ProcessContext extends ProcessControl {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The node's data directory. */
  readonly directory: string;
  readonly software: string;
  readonly store: Store;
  /** The value of `--shell` or `--no-shell`. */
  readonly shell?: boolean | undefined;
  /** The value of `--upgrade-key`. */
  readonly upgradeKey: string | undefined;
}

/** The services of one process. They outlive a change of the node's role. */
export class ProcessServices {
  readonly #context: ProcessContext;
  readonly #services = new Map<UpFeature, unknown>();

  constructor(context: ProcessContext) {
    this.#context = context;
  }

  /** Creates the feature's service on first use, and returns the same one from then on. */
  get<Service>(feature: UpFeature<Service>): Service {
    if (!this.#services.has(feature))
      this.#services.set(feature, feature.createService(this.#context));
    return this.#services.get(feature) as Service;
  }
}
