/** The last desired state from the parent, as a node keeps it on disk (`assignments.json`). */

import * as z from 'zod/mini';
import type { MigratedApplication } from '../../data/core/migrated-data.ts';
import { GUARDS, type GuardName } from '../capacity/guards.ts';
import { extensible } from '../model/compatibility.ts';
import { CodedError } from '../model/errors.ts';
import { backupOrdersSchema } from '../model/messages/backup-orders.ts';
import { dataReleasesSchema } from '../model/messages/data-releases.ts';
import { migrationOrderSchema } from '../model/messages/live-migration.ts';
import { type Assignment, portKeysSchema, serviceStopSchema } from '../model/messages/messages.ts';
import { closeLockSchema } from '../model/messages/update-locks.ts';
import { knownVolumesSchema } from '../model/messages/volume-ids.ts';
import { readPlainSpec, writeSpec } from '../model/spec/stored-spec.ts';
import type { FinalExit } from './restart.ts';

export interface StoredAssignments {
  readonly epoch: string;
  readonly version: number;
  readonly assignments: readonly Assignment[];
  /**
   * Which of `assignments` this node has refused. The parent may have assigned them to another
   * node.
   */
  readonly refused: readonly RefusedAssignment[];
  /**
   * Assignments that were removed from the desired state but may still be running, and therefore
   * still reserve resources.
   */
  readonly leaving: readonly Assignment[];
  /** The instances in `leaving` that stop for lack of users, once nothing is connected to them. */
  readonly unused?: readonly string[] | undefined;
  /** Which of `assignments` do not run again (agent/final-exit-lasts). */
  readonly finished?: readonly (FinalExit & { readonly id: string })[] | undefined;
  readonly migrated?: readonly MigratedApplication[] | undefined;
  /** See `NodeGuards`. */
  readonly guardUses?: readonly GuardUse[] | undefined;
}

/** A service that has relied on a guard of this node. */
export interface GuardUse {
  readonly guard: GuardName;
  readonly service: string;
  /** How many levels above the node's parent the service was declared. */
  readonly level: number;
  /** The only program that may run without the guard, as `describeProgram` writes it. */
  readonly program?: string | undefined;
}

export interface RefusedAssignment {
  readonly id: string;
  readonly reason: string;
}

/** The state of a node that has never had a parent. */
export const NOTHING_STORED: StoredAssignments = {
  epoch: '',
  version: 0,
  assignments: [],
  refused: [],
  leaving: [],
};

const storedAssignmentsList = z.array(
  z.object({
    id: z.string(),
    service: z.string(),
    spec: z.unknown(),
    migration: z.optional(migrationOrderSchema),
    replaces: z.optional(z.string()),
    activation: z.optional(z.enum(['held', 'now'])),
    isStaging: z.optional(z.literal(true)),
    displaces: z.optional(z.array(z.string())),
    isRollback: z.optional(z.literal(true)),
    release: z.optional(z.int()),
    requiredPorts: z.optional(portKeysSchema),
    knownVolumes: z.optional(knownVolumesSchema),
    backup: z.optional(backupOrdersSchema),
    closeLock: z.optional(closeLockSchema),
    stop: z.optional(serviceStopSchema),
  }),
);
const storedAssignmentsSchema = z.object({
  epoch: z.string(),
  version: z.int().check(z.minimum(0)),
  assignments: storedAssignmentsList,
  refused: z.array(z.object({ id: z.string(), reason: z.string() })),
  leaving: storedAssignmentsList,
  unused: z.optional(z.array(z.string())),
  finished: z.optional(
    z.array(
      z.object({
        id: z.string(),
        exitCode: z.nullable(z.int()),
        reason: z.string(),
        attempts: z.int(),
      }),
    ),
  ),
  guardUses: z.optional(
    z.array(
      z.object({
        guard: z.enum(GUARDS),
        service: z.string(),
        level: z.int(),
        program: z.optional(z.string()),
      }),
    ),
  ),
  migrated: z.optional(
    z.array(
      z.object({
        application: z.string(),
        releases: dataReleasesSchema,
        volumes: z.array(z.string()),
      }),
    ),
  ),
});

export function writeStoredAssignments(stored: StoredAssignments): string {
  const write = ({
    backup,
    closeLock,
    displaces,
    id,
    isRollback,
    activation,
    isStaging,
    knownVolumes,
    migration,
    release,
    replaces,
    requiredPorts,
    service,
    spec,
    stop,
  }: Assignment) => ({
    id,
    service,
    spec: writeSpec(spec),
    migration,
    replaces,
    activation,
    isStaging,
    displaces,
    isRollback,
    release,
    requiredPorts,
    closeLock,
    knownVolumes,
    backup,
    stop,
  });
  const { assignments, leaving } = stored;
  return JSON.stringify({
    ...stored,
    assignments: assignments.map(write),
    leaving: leaving.map(write),
  });
}

/**
 * Parses the saved desired state. Throws `data_dir_corrupt` for a damaged file, because falling
 * back to an empty state would make the node remove all its instances (agent/stop-unassigned).
 */
export function readStoredAssignments(text: string): StoredAssignments {
  try {
    const { assignments, leaving, ...rest } = extensible(storedAssignmentsSchema).parse(
      JSON.parse(text),
    );
    const read = ({ spec, ...others }: z.output<typeof storedAssignmentsList>[number]) => ({
      ...others,
      spec: readPlainSpec(spec),
    });
    return { ...rest, assignments: assignments.map(read), leaving: leaving.map(read) };
  } catch (cause) {
    throw new CodedError('data_dir_corrupt', 'assignments.json', [], cause);
  }
}
