/** The fields of a service that do not depend on the other services. */

import { toName } from '../../core/base/ids.ts';
import { escapeTemplates } from '../../core/model/spec/templates.ts';
import { hasState } from '../../core/model/spec/volume.ts';
import type { ComposeContext } from './compose.ts';
import type { ContentsReader } from './contents.ts';
import { hostAccessOf } from './host-access.ts';
import type { Neighbour } from './neighbours.ts';
import type { Place } from './place.ts';
import type { ComposeService } from './schema.ts';
import {
  commandOf,
  healthOf,
  pullPolicyOf,
  replicasOf,
  resourcesOf,
  restartOf,
  stopGraceOf,
  updateOf,
} from './service-spec.ts';
import { environmentOf } from './variables.ts';
import { type DeclaredStorage, storageOf } from './volumes.ts';

/** A service without the parts that depend on other services. */
export interface Draft extends Neighbour {
  readonly spec: Readonly<Record<string, unknown>>;
  readonly mounts: DeclaredStorage['mounts'];
  readonly volumes: DeclaredStorage['volumes'];
}

interface DraftContext {
  readonly place: Place;
  /** The volumes declared at the top level of the file. */
  readonly volumes: ReadonlySet<string>;
  readonly contents: ContentsReader;
  readonly context: ComposeContext;
}

export function draftOf(
  key: string,
  service: ComposeService,
  { contents, context, place, volumes: declared }: DraftContext,
): Draft {
  const env = environmentOf(service, place, context);
  const command = commandOf(service.command, place.at('command'));
  const entrypoint = commandOf(service.entrypoint, place.at('entrypoint'));
  const storage = storageOf(service.volumes, place.at('volumes'), { ...context, declared });
  const { image, platform, user } = service;
  const workingDir = service.working_dir || undefined;
  const architecture = platform?.replace(/^linux\//, '');
  const configs = contents.usesOf('configs', service.configs, place);
  const spec = {
    runtime: 'container',
    image,
    entrypoint,
    command,
    workingDir,
    user,
    env: Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, escapeTemplates(value)]),
    ),
    files: storage.files,
    mounts: storage.mounts,
    ...hostAccessOf(service, storage.tmpfs, place),
    ...pullPolicyOf(service, place),
    ...(storage.volumes.length > 0 && { volumes: storage.volumes }),
    configs,
    secrets: contents.usesOf('secrets', service.secrets, place),
    replicas: replicasOf(service, place),
    resources: resourcesOf(service, place),
    restart: restartOf(service, place),
    health: healthOf(service.healthcheck, place.at('healthcheck')),
    ...(architecture && { placement: { architecture: [architecture] } }),
    ...stopGraceOf(service, place),
    ...updateOf(service, hasState(storage), place),
  };
  const texts = [
    ...[...Object.values(env), ...(command ?? []), ...(entrypoint ?? [])],
    ...[...contents.textsOf(configs), ...storage.files.map(({ text }) => text)],
  ];
  const { mounts, volumes } = storage;
  return { key, name: toName(key), place, service, texts, spec, mounts, volumes };
}
