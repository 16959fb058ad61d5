/** Loads the Compose projects in `cases/`, and the results that Docker Compose gave for them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import * as z from 'zod/mini';

const CASES = join(import.meta.dirname, 'cases');

const stringMap = z._default(z.record(z.string(), z.string()), {});
const stringList = z._default(z.array(z.string()), []);

/** The optional `case.yaml` of a project. The README describes its fields. */
const settingsSchema = z.strictObject({
  files: stringList,
  profiles: stringList,
  env: stringMap,
  siteValues: z.optional(z.record(z.string(), z.string())),
  modes: stringMap,
  owners: stringMap,
  inspect: stringList,
  update: z.optional(z.strictObject({ env: stringMap, write: stringMap })),
  error: z.optional(z.string()),
  startsAlone: z._default(z.boolean(), false),
});

export interface ComposeCase extends z.output<typeof settingsSchema> {
  /** The name of the folder, and therefore of the project. */
  readonly name: string;
  readonly folder: string;
}

/** Returns all cases, or those that match the regular expression in `TENDRIL_COMPOSE_CASES`. */
export function loadCases(): ComposeCase[] {
  const names = readdirSync(CASES).sort();
  const filter = new RegExp(process.env.TENDRIL_COMPOSE_CASES ?? '');
  return names
    .filter((name) => filter.test(name))
    .map((name) => {
      // Tendril names a service PROJECT-SERVICE, which must identify the project.
      const longer = names.find((other) => other.startsWith(`${name}-`));
      if (longer) throw new Error(`Rename the case ${name}, because it is a prefix of ${longer}.`);
      const folder = join(CASES, name);
      const path = join(folder, 'case.yaml');
      return caseOf(folder, existsSync(path) ? parse(readFileSync(path, 'utf8')) : {});
    });
}

export function caseOf(folder: string, settings: unknown): ComposeCase {
  return { ...settingsSchema.parse(settings), name: basename(folder), folder };
}

export function recordPathOf({ name }: ComposeCase): string {
  return join(import.meta.dirname, 'recorded', `${name}.yaml`);
}
