/**
 * What a feature adds to the command line (src/features/cli.ts). Every start loads the entries, so
 * they contain only names and help texts, and load their code on first use.
 */
import type { Command } from 'commander';
import type { Permission } from '../core/access/permissions.ts';
import type { KindColumn } from '../core/kinds/kind.ts';
import type { ErrorCode } from '../core/model/errors.ts';
import type { ApiClient } from './api/api-client.ts';
import type { CommandEntry } from './command-list.ts';
import type { ExitName } from './exit-codes.ts';
import type { Manifest } from './manifest/parse-manifests.ts';
import type { CellContext } from './output/columns.ts';
import type { Shell } from './shell.ts';

export interface CliFeature {
  readonly commands: readonly CommandEntry[];
  /** Adds commands below the kernel's command of that `name`, which `register` receives. */
  readonly subcommands?: readonly Pick<CommandEntry, 'load' | 'name'>[];
  readonly listings?: readonly ListingEntry[];
  readonly resources?: readonly ResourceEntry[];
  /**
   * For a resource kind whose name also means something that `get` does not list: where to find
   * that. `program` is the start of a command, such as `tendril --site ulm`.
   */
  readonly listNotes?: Readonly<Record<string, (program: string) => string>>;
  /** Reads what the feature adds to `tendril status`. */
  statusPart?(
    client: ApiClient,
    context: Pick<CellContext, 'lineWidth' | 'nowMs' | 'paint'>,
  ): Promise<StatusPart>;
  /** The exit codes for the feature's own error codes, where they are not 1. */
  readonly exitCodes?: Readonly<Partial<Record<ErrorCode, ExitName>>>;
}

export interface StatusPart {
  /** Added to the JSON output. */
  readonly fields: object;
  /** Printed after the other lines. May be empty. */
  readonly text: string;
}

/** A kind that `get` and `describe` show, but that users do not declare in manifests. */
export interface ListingEntry {
  /** The singular name in commands. The plural adds an s. */
  readonly kind: string;
  readonly short: readonly string[];
  readonly readPermission: Permission;
  /** Set if its IDs include a namespace, in the same form as the IDs of instances. */
  readonly hasNamespacedIds?: true;
  /** The command to suggest to a user who tries `tendril delete`. */
  readonly insteadOfDelete?: string;
  readonly load: () => Promise<{ readonly listing: KindListing }>;
}

// The members are methods rather than function fields, so that TypeScript lets one array hold
// listings with different view types.
export interface KindListing<View extends object = object> {
  readonly columns: readonly KindColumn<View>[];
  name(view: View): string;
  /** The label sets that `get -l` filters by. Without them, the option is refused. */
  labels?(view: View): readonly Readonly<Record<string, string>>[];
  /** Undefined for an entry that belongs to no namespace. */
  namespace(view: View): string | undefined;
  /** The name that `get --service` filters by. Without it, the option is refused. */
  service?(view: View): string;
  all(client: ApiClient): Promise<readonly View[]>;
  /** Fetches one entry by name. Throws `not_found`. */
  one(client: ApiClient, name: string): Promise<View>;
  describe(view: View, context: CellContext): string;
}

/** A resource kind that extends the generic behaviour of `apply`, `delete` and `describe`. */
export interface ResourceEntry {
  /** The singular name in commands. */
  readonly kind: string;
  /** Boolean options of `delete` that only this kind accepts: help texts by name, without `--`. */
  readonly deleteOptions?: Readonly<Record<string, string>>;
  readonly deleteExamples?: readonly string[];
  readonly load: () => Promise<{ readonly hooks: ResourceHooks }>;
}

export interface HookContext {
  readonly client: ApiClient;
  readonly shell: Shell;
  readonly command: Command;
}

/** The names of the `deleteOptions` that the user has given. */
export type DeleteOptions = ReadonlySet<string>;

/** A command loads and calls these hooks only if it is given resources of their kind. */
export interface ResourceHooks {
  /** Replaces the default output of `describe`. */
  describe?(client: ApiClient, name: string, context: CellContext): Promise<string>;
  /**
   * Wraps the requests of `apply`, except in a dry run. `manifests` holds only this kind, and
   * `apply` may be called again to retry. Any file that is sent must pass the `UploadGuard`.
   */
  aroundApply?<T>(
    context: HookContext,
    manifests: readonly Manifest[],
    apply: () => Promise<T>,
  ): Promise<T>;
  /**
   * Waits for the applied resources in `apply --wait`, before the command waits for services.
   * Resolves to the lines to print.
   */
  waitUntilApplied?(
    context: HookContext,
    names: readonly string[],
    timeoutMs: number | undefined,
  ): Promise<readonly string[]>;
  /** Throws `invalid_request` if the options conflict. Called before the command connects. */
  checkDeleteOptions?(options: DeleteOptions): void;
  /**
   * Calls `remove`, the default request of `delete`, or sends another request instead. Resolves to
   * a remark for the output, or null.
   */
  aroundDelete?(
    client: ApiClient,
    name: string,
    options: DeleteOptions,
    remove: () => Promise<unknown>,
  ): Promise<string | null>;
  /**
   * Waits for the deleted resources to be gone, after the command has waited for services. Skipped
   * with `--no-wait`.
   */
  waitUntilDeleted?(
    context: HookContext,
    names: readonly string[],
    timeoutMs: number,
    options: DeleteOptions,
  ): Promise<void>;
}
