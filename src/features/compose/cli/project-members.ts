/** The members of a converted project, while the command line adds images and seeds to them. */

import type { LocalFolder } from '../../../cli/manifest/manifest-source.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { API_VERSION, type ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  type BuiltImage,
  withAdditions,
} from '../../../services/applications/core/project-additions.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import type { ApplicationView } from '../../../services/applications/core/view-schema.ts';
import type { ImageBuild } from '../core/builds.ts';
import type { VolumeSeed } from '../core/draft.ts';

/** The `localWork` of a Compose project. Places have the paths that the user wrote. */
export interface ComposeWork {
  readonly folder: LocalFolder;
  readonly builds: readonly ImageBuild[];
  readonly seeds: readonly VolumeSeed[];
  /** See `PackedProject`. */
  readonly unbuildable: readonly string[];
  /** The labels of the declared Sites that run a per-site project. Empty if all sites do. */
  readonly siteLabels: Readonly<Record<string, string>>;
}

export type ComposeServiceSpec = Extract<ServiceSpec, { runtime: 'container' }>;

export class ProjectMembers {
  /** See `ProjectAdditions`. */
  readonly images = new Map<string, BuiltImage>();
  readonly seeds = new Map<string, string>();
  readonly #manifest: Manifest;
  readonly #deployed: ApplicationView['spec']['resources'];
  #members: readonly Manifest[];

  constructor(manifest: Manifest, current: ApplicationView | null) {
    this.#manifest = manifest;
    this.#members = manifest.members ?? [];
    this.#deployed = current?.spec.resources ?? [];
  }

  get namespace(): string {
    return namespaceOf(this.#manifest.resource.metadata.name);
  }

  get services(): ReadonlyMap<string, ComposeServiceSpec> {
    return servicesIn(this.#manifest.survey ?? this.#members.map(({ resource }) => resource));
  }

  get deployedServices(): ReadonlyMap<string, ComposeServiceSpec> {
    return servicesIn(this.#deployed);
  }

  findDeployedArtifact(name: string | undefined): BlobReference | undefined {
    const found = this.#deployed.find(
      (one) => one.kind === 'Artifact' && one.metadata.name === name,
    );
    return found?.spec as BlobReference | undefined; // the spec of an artifact
  }

  /** Without `contentsPath`, the orchestrator must have the contents already. */
  addArtifact(name: string, spec: BlobReference, contentsPath?: string): void {
    const { file, line } = this.#manifest;
    const metadata = { name, labels: {} };
    const resource = { apiVersion: API_VERSION, kind: 'Artifact', metadata, spec };
    this.#members = [{ resource, file, line, contentsPath }, ...this.#members];
  }

  toManifest(): Manifest {
    const { resource } = this.#manifest;
    const additions = {
      images: Object.fromEntries(this.images),
      seeds: Object.fromEntries(this.seeds),
    };
    const resources = this.#members.map((one) => withAdditions(one.resource, additions));
    const { source, ...own } = resource.spec as ApplicationSpec; // the resource is an application
    const hasAdditions = this.images.size + this.seeds.size > 0;
    const spec = {
      ...own,
      resources,
      ...(source && { source: hasAdditions ? { ...source, additions } : source }),
    };
    return { ...this.#manifest, resource: { ...resource, spec }, members: this.#members };
  }
}

function servicesIn(
  resources: readonly { kind: string; metadata: { name: string }; spec: unknown }[],
): ReadonlyMap<string, ComposeServiceSpec> {
  const services = new Map<string, ComposeServiceSpec>();
  for (const { kind, metadata, spec } of resources) {
    const service = kind === 'Service' ? (spec as ServiceSpec) : undefined;
    if (service?.runtime === 'container') services.set(metadata.name, service);
  }
  return services;
}
