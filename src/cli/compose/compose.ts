/**
 * Converts a Docker Compose file to services, configs and secrets (docs/how-to/compose.md). It
 * follows the Compose Specification. The caller reads the files that the Compose file names.
 */
import { PROJECT_LABEL } from '../../core/model/spec/project.ts';
import { API_VERSION } from '../../core/model/spec/service.ts';
import { ContentsReader, type DeclaredContents } from './contents.ts';
import type { Variables } from './interpolate.ts';
import { Neighbours, type UsedNeighbour } from './neighbours.ts';
import type { ComposeFile } from './parse-compose.ts';
import type { Place } from './place.ts';
import { type DeclaredPort, portsOf } from './ports.ts';
import { findProjectName } from './project-name.ts';
import { type Draft, draftOf } from './service-draft.ts';
import { assignmentsOf, type FileTexts } from './variables.ts';
import { checkVolumes } from './volumes.ts';

export interface ComposeContext {
  readonly variables: Variables;
  readonly files: FileTexts;
  /** Resolves a path in the Compose file. Returns null if the file's folder is unknown. */
  readonly absolutePathOf: (path: string) => string | null;
}

export interface ConvertedResource {
  /** A Tendril manifest. */
  readonly value: {
    readonly apiVersion: string;
    readonly kind: string;
    readonly metadata: object;
    readonly spec: unknown;
  };
  /** Maps a field of the manifest to the corresponding field of the Compose file. */
  placeOf(path: Place['path']): Place;
}

export function convertCompose(
  file: ComposeFile,
  place: Place,
  context: ComposeContext,
): ConvertedResource[] {
  const project = findProjectName(file, place, context);
  const contents = new ContentsReader(place, { ...context, declared: file });
  const drafts = Object.entries(file.services).map(([key, service]) =>
    draftOf(key, service, {
      contents,
      context,
      place: place.at('services', key),
      volumes: file.volumes,
    }),
  );
  const neighbours = new Neighbours(drafts);
  neighbours.checkDependencies(file.networks);
  neighbours.checkNames();
  checkVolumes(drafts);
  const ports = new Map(drafts.map((draft) => [draft, portsFor(draft, neighbours)]));
  const reachable = new Map(
    [...ports].flatMap(([draft, all]) => {
      const tcp = all.filter(isTcp);
      return tcp.length > 0 ? [[draft, tcp]] : [];
    }),
  );
  const services = drafts.map((draft) =>
    convertedService(draft, ports.get(draft) ?? [], neighbours.usesOf(draft, reachable), project),
  );
  return [...contents.found.map((one) => convertedContents(one, place, project)), ...services];
}

/** Returns the ports of a service, starting with those that other services use. */
function portsFor(draft: Draft, neighbours: Neighbours<Draft>): DeclaredPort[] {
  const declared = portsOf(draft.service, draft.place);
  const tcp = declared.filter(isTcp);
  const numbers = tcp.map(({ containerPort }) => containerPort);
  const used = neighbours.usedPortsOf(draft, numbers).map(
    (containerPort): DeclaredPort =>
      tcp.find((port) => port.containerPort === containerPort) ?? {
        name: `tcp-${containerPort}`,
        containerPort,
        protocol: 'tcp',
        reach: 'services',
      },
  );
  const all = [...used, ...declared.filter((port) => !used.includes(port))];
  return draft.service.network_mode === 'host' ? portsOnNode(all, draft.place) : all;
}

/**
 * Adapts the ports for `network_mode: host`, where the program listens directly on the node. Port
 * mappings and access restrictions therefore do not apply.
 */
function portsOnNode(ports: readonly DeclaredPort[], place: Place): DeclaredPort[] {
  const isChanged = ({ containerPort, hostPort = containerPort, reach }: DeclaredPort) =>
    hostPort !== containerPort || reach === 'node';
  if (ports.some(isChanged))
    place
      .at('ports')
      .note("with network_mode: host, port mappings are ignored; the program's own ports apply");
  const keyOf = ({ containerPort, protocol }: DeclaredPort) => `${containerPort}/${protocol}`;
  const distinct = [...new Map(ports.map((port) => [keyOf(port), port])).values()];
  return distinct.map(({ reach: _, ...port }) => ({ ...port, hostPort: port.containerPort }));
}

function isTcp({ protocol }: DeclaredPort): boolean {
  return protocol === 'tcp';
}

/** The names that the Compose file uses for the fields of a manifest. */
const FIELDS: Readonly<Record<string, string>> = {
  capabilities: 'cap_add',
  env: 'environment',
  health: 'healthcheck',
  mounts: 'volumes',
  placement: 'platform',
  replicas: 'deploy',
  resources: 'deploy',
  restart: 'deploy',
  stopGrace: 'stop_grace_period',
  workingDir: 'working_dir',
};

function convertedService(
  { name, place, service, spec }: Draft,
  ports: readonly DeclaredPort[],
  uses: readonly UsedNeighbour[],
  project: string,
): ConvertedResource {
  const labels = Object.fromEntries(
    assignmentsOf(service.labels).map(([label, value]) => [label, value ?? '']),
  );
  if (Object.keys(labels).length > 0)
    place.at('labels').note('are set on the service, not on its containers');
  labels[PROJECT_LABEL] = project;
  return {
    value: {
      apiVersion: API_VERSION,
      kind: 'Service',
      metadata: { name, labels },
      spec: { ...spec, ports, uses, health: readinessOf(spec.health, ports) },
    },
    placeOf([section, field = '', key]) {
      if (section !== 'spec' && field !== 'labels') return place;
      const at = place.at(FIELDS[field] ?? field);
      const isNamedByUser = field === 'env' || field === 'labels';
      return isNamedByUser && key !== undefined ? at.at(key) : at;
    },
  };
}

/**
 * Adds a readiness check on the first TCP port if a service has several ports and no check. By
 * default Tendril waits for all TCP ports, but images and Compose files often list ports on which
 * nothing listens.
 */
function readinessOf(health: unknown, ports: readonly DeclaredPort[]): unknown {
  const [first, ...more] = ports.filter(isTcp);
  const hasCheck = Object.keys(health ?? {}).length > 0;
  if (hasCheck || first === undefined || more.length === 0) return health;
  return { readiness: { tcp: { port: first.name } } };
}

function convertedContents(
  { data, name, section, source }: DeclaredContents,
  place: Place,
  project: string,
): ConvertedResource {
  return {
    value: {
      apiVersion: API_VERSION,
      kind: section === 'secrets' ? 'Secret' : 'Config',
      metadata: { name, labels: { [PROJECT_LABEL]: project } },
      spec: { data },
    },
    placeOf: () => place.at(section, source),
  };
}
