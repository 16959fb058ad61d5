/**
 * The newest release that has migrated the data of each application on a node (ADR 0025).
 * Snapshots, exports and moves include this record, so it follows the data wherever that goes.
 *
 * Invariants:
 *  - volumes/no-earlier-migration: A migration does not run again on data that a later release has
 *    migrated. It counts as completed instead.
 *  - volumes/no-unearned-skip: Only a program that has completed on the same data is skipped,
 *    because an orchestrator that was restored from a backup uses its release numbers again.
 */
import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { textHash } from '../../core/base/text-hash.ts';
import type { DataRelease } from '../../core/model/messages/data-releases.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import type { VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { describeProgram } from '../../core/model/spec/spec-change.ts';
import { HOST_FOLDERS } from '../../core/model/spec/volume.ts';
import { applicationOfUser, dataUserOf, foldersOfApplication } from './application-data.ts';

export interface MigratedApplication {
  /** A name as `applicationOfUser` returns it. */
  readonly application: string;
  readonly releases: readonly DataRelease[];
  /** The names and ids of its volumes. Without one of them, the record is about other data. */
  readonly volumes: readonly string[];
}

export class MigratedData {
  readonly #applications = new Map<string, MigratedApplication>();
  /** The recorded applications that have had instances since tendril started. */
  readonly #assigned = new Set<string>();
  /** Whether the record has changed since the last call of `takeChange`. */
  #hasChanged = false;

  get stored(): readonly MigratedApplication[] | undefined {
    return this.#applications.size > 0 ? [...this.#applications.values()] : undefined;
  }

  restore(stored: readonly MigratedApplication[] = []): void {
    for (const one of stored) this.#applications.set(one.application, one);
  }

  takeChange(): boolean {
    const hasChanged = this.#hasChanged;
    this.#hasChanged = false;
    return hasChanged;
  }

  releasesOf(application: string): readonly DataRelease[] {
    return this.#applications.get(application)?.releases ?? [];
  }

  /** The records that are about any of these volumes. */
  findByVolumes(names: readonly string[]): MigratedApplication[] {
    const isNamed = (key: string) => names.includes(nameIn(key));
    return [...this.#applications.values()].filter(({ volumes }) => volumes.some(isNamed));
  }

  /**
   * The record after one volume is replaced with data that has the record `imported`. A migration
   * may have changed any volume, so it has to have completed on the remaining ones too.
   */
  mergeImport(
    application: string,
    volume: string,
    imported: readonly DataRelease[],
  ): DataRelease[] {
    const { releases = [], volumes = [] } = this.#applications.get(application) ?? {};
    const remaining = volumes.some((key) => nameIn(key) !== volume) ? releases : [];
    return imported.map((one) => {
      const other = remaining.find(({ service }) => service === one.service) ?? one;
      const completed = one.completed.filter((program) => other.completed.includes(program));
      return { ...(other.release > one.release ? other : one), completed };
    });
  }

  /** Call this when the application's data is replaced, with the record of the new data. */
  replace(application: string, releases: readonly DataRelease[]): void {
    this.#assigned.delete(application);
    if (releases.length > 0) this.#store({ application, releases, volumes: [] });
    else this.#hasChanged = this.#applications.delete(application) || this.#hasChanged;
  }

  /** The release because of which the instance must not run (volumes/no-earlier-migration). */
  findLaterRelease(assignment: Assignment): number | undefined {
    if (assignment.spec.restart.policy === 'always') return undefined;
    const record = this.#findRecord(assignment);
    const program = record && hashProgram(assignment);
    if (program === undefined || !record?.completed.includes(program)) return undefined;
    // A release that follows a rollback, or reverts a commit, has the earlier program too.
    const isEarlier =
      (assignment.release ?? Infinity) < record.release || program !== record.program;
    return isEarlier ? record.release : undefined;
  }

  /** Records that a migration is running or has ended. */
  noteRun(assignment: Assignment, hasCompleted: boolean): void {
    const { release = 0, service, spec } = assignment;
    if (!spec.application || this.findLaterRelease(assignment) !== undefined) return;
    const application = applicationOf(assignment);
    const { releases = [], volumes = [] } = this.#applications.get(application) ?? {};
    const { completed: before = [] } = this.#findRecord(assignment) ?? {};
    const program = hashProgram(assignment);
    const added = hasCompleted ? [...before.filter((one) => one !== program), program] : before;
    const own = { service, release, program, completed: added.slice(-limits.completedMigrations) };
    const all = [...releases.filter((one) => one.service !== service), own];
    this.#store({ application, releases: all.slice(-limits.dataReleases), volumes });
  }

  /**
   * Forgets an application that has lost a volume or has been deleted, because its next migration
   * may find empty data. Call this when the instances, the volumes or the record have changed.
   */
  follow(assignments: readonly Assignment[], reports: readonly VolumeReport[] | undefined): void {
    const keyOf = ({ id, name }: VolumeReport) => `${name} ${id}`;
    const known = reports && new Set(reports.map(keyOf));
    for (const record of this.#applications.values()) {
      const { application } = record;
      const members = assignments.filter((one) => applicationOf(one) === application);
      const isDeleted = members.length === 0 && this.#assigned.has(application);
      if (isDeleted || (known && record.volumes.some((one) => !known.has(one)))) {
        this.replace(application, []);
        continue;
      }
      if (members.length > 0) this.#assigned.add(application);
      const users = members.map(dataUserOf);
      const names = users.map(({ owner }) => `${owner}/${HOST_FOLDERS}`);
      names.push(...foldersOfApplication(users).volumes);
      const used = (reports ?? []).filter(
        ({ isDisposable, name, state }) =>
          state === 'present' && !isDisposable && names.includes(name),
      );
      this.#store({ ...record, volumes: [...new Set([...record.volumes, ...used.map(keyOf)])] });
    }
  }

  #findRecord(assignment: Assignment): DataRelease | undefined {
    const releases = this.releasesOf(applicationOf(assignment));
    return releases.find(({ service }) => service === assignment.service);
  }

  #store(record: MigratedApplication): void {
    this.#hasChanged ||= !isEqual(record, this.#applications.get(record.application));
    this.#applications.set(record.application, record);
  }
}

function nameIn(volumeKey: string): string {
  return volumeKey.split(' ', 1)[0] ?? '';
}

function applicationOf(assignment: Assignment): string {
  return applicationOfUser(dataUserOf(assignment));
}

/** Leaves out the variables, because a rollback uses today's values. */
function hashProgram({ service, spec }: Assignment): number {
  return textHash([describeProgram(service, { ...spec, env: {} })]);
}
