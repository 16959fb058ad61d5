/** Gives converted services the images that the command line has built, and the chosen seeds. */
import type { Resource } from '../../../core/kinds/kind.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';

/** The fields that give a service its built image. */
export interface BuiltImage {
  readonly image: string;
  readonly imageArchive: string;
  readonly architecture: readonly string[];
}

export interface ProjectAdditions {
  /** By the name of the service. */
  readonly images: Readonly<Record<string, BuiltImage>>;
  /** The names of artifacts, by the name of a shared volume. */
  readonly seeds: Readonly<Record<string, string>>;
}

export function withAdditions(resource: Resource, { images, seeds }: ProjectAdditions): Resource {
  const spec = resource.kind === 'Service' ? (resource.spec as ServiceSpec) : undefined;
  if (spec?.runtime !== 'container') return resource;
  const volumes = spec.volumes.map((one) =>
    one.owner && Object.hasOwn(seeds, one.name) ? { ...one, seed: seeds[one.name] } : one,
  );
  const built = images[resource.metadata.name];
  if (!built) return { ...resource, spec: { ...spec, volumes } };
  const { imageLogin: _, imagePullPolicy: __, ...rest } = spec;
  const { architecture, image, imageArchive } = built;
  const placement = { ...spec.placement, architecture };
  return { ...resource, spec: { ...rest, volumes, image, imageArchive, placement } };
}
