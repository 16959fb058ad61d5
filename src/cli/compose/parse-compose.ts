/** Parses the structure of a Compose file, and reports what Tendril does not support. */
import type * as z from 'zod/mini';
import { limits } from '../../core/base/limits/limits.ts';
import { validate } from '../../core/model/validation.ts';
import { interpolateAll, type Variables } from './interpolate.ts';
import {
  AMOUNT_FIELDS,
  CONTENTS_FIELDS,
  DEPLOY_FIELDS,
  FILE_FIELDS,
  NETWORK_FIELDS,
  type OtherFields,
  SERVICE_FIELDS,
  takenFields,
  UPDATE_FIELDS,
  VOLUME_FIELDS,
} from './other-fields.ts';
import type { Place } from './place.ts';
import {
  type ComposeContents,
  type ComposeService,
  composeFileSchema,
  composeServiceSchema,
  contentsSchema,
} from './schema.ts';

export interface ComposeFile {
  readonly name: string | undefined;
  readonly services: Readonly<Record<string, ComposeService>>;
  readonly configs: Readonly<Record<string, ComposeContents>>;
  readonly secrets: Readonly<Record<string, ComposeContents>>;
  readonly networks: ReadonlySet<string>;
  readonly volumes: ReadonlySet<string>;
}

type Section = Record<string, unknown>;

/** Whether the document is meant as a Compose file. */
export function isComposeFile(value: Readonly<Section>): boolean {
  return 'services' in value && !('apiVersion' in value);
}

/**
 * Parses a Compose file. Services with errors are left out of the result, and their errors are
 * reported to `place`.
 */
export function parseCompose(value: Section, variables: Variables, place: Place): ComposeFile {
  const complete = interpolateAll(value, variables, place) as Section;
  const file = read(composeFileSchema, takenFields(complete, FILE_FIELDS, place), place);
  const { configs = {}, networks = {}, secrets = {}, services = {}, volumes = {} } = file ?? {};
  const count = Object.keys(services).length;
  const isTooLarge = count > limits.manifestDocuments;
  if (isTooLarge)
    place.at('services').refuse(`has ${count}; the maximum is ${limits.manifestDocuments}`);
  const contentsOf = (name: string, sections: Record<string, Section>) =>
    readEach(sections, place.at(name), (section, at) =>
      read(contentsSchema, takenFields(section, CONTENTS_FIELDS, at), at),
    );
  for (const [name, section] of Object.entries(networks))
    checkUnused(section, NETWORK_FIELDS, place.at('networks', name));
  for (const [name, section] of Object.entries(volumes))
    checkUnused(section, VOLUME_FIELDS, place.at('volumes', name));
  return {
    name: file?.name,
    configs: contentsOf('configs', configs),
    secrets: contentsOf('secrets', secrets),
    services: readEach(isTooLarge ? {} : services, place.at('services'), readService),
    networks: new Set(Object.keys(networks)),
    volumes: new Set(Object.keys(volumes)),
  };
}

function readEach<T>(
  sections: Record<string, Section>,
  place: Place,
  readOne: (section: Section, at: Place) => T | null,
): Record<string, T> {
  return Object.fromEntries(
    Object.entries(sections).flatMap(([name, section]) => {
      const one = readOne(section, place.at(name));
      return one === null ? [] : [[name, one]];
    }),
  );
}

function read<S extends z.ZodMiniType>(
  schema: S,
  value: unknown,
  place: Place,
): z.output<S> | null {
  const outcome = validate(schema, value);
  if (outcome.ok) return outcome.value;
  for (const { message, path } of outcome.error) place.at(...path).refuse(message);
  return null;
}

/** Checks a section that Tendril does not use. */
function checkUnused(section: Section | null, fields: OtherFields, place: Place): void {
  for (const name of Object.keys(takenFields(section ?? {}, fields, place)))
    place.at(name).refuse('unknown field');
}

function readService(section: Section, place: Place): ComposeService | null {
  const { build, ...others } = takenFields(section, SERVICE_FIELDS, place);
  if (build !== undefined) checkBuild(others.image, place);
  // Do not also report a missing image, because the error about `build` is enough.
  const image = build === undefined ? others.image : (others.image ?? 'none');
  const deploy = isSection(others.deploy) ? takenFromDeploy(others.deploy, place) : others.deploy;
  const written = { ...others, image, deploy };
  return read(composeServiceSchema, written, place);
}

function checkBuild(image: unknown, place: Place): void {
  if (image === undefined)
    place
      .at('build')
      .refuse(
        'Tendril does not build images: add image: NAME and run `docker compose build`. Distribute the image ' +
          'with `docker compose push`, or with `docker save` and `docker load`',
      );
  else
    place
      .at('build')
      .note(`has no effect: run \`docker compose build --push\`, so that nodes can pull ${image}`);
}

function takenFromDeploy(deploy: Section, place: Place): Section {
  const at = place.at('deploy');
  const taken = takenFields(deploy, DEPLOY_FIELDS, at);
  if (isSection(taken.update_config))
    taken.update_config = takenFields(taken.update_config, UPDATE_FIELDS, at.at('update_config'));
  if (!isSection(taken.resources)) return taken;
  const resources = Object.entries(taken.resources).map(([name, amounts]) => [
    name,
    isSection(amounts) ? takenFields(amounts, AMOUNT_FIELDS, at.at('resources', name)) : amounts,
  ]);
  return { ...taken, resources: Object.fromEntries(resources) };
}

function isSection(value: unknown): value is Section {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
