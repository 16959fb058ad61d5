/** Gives converted services the images that the command line has built, and the chosen seeds. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../core/base/length-checks.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { BUILT_IMAGE_PREFIX } from '../../../core/model/spec/container.ts';
import { nameSchema, type ServiceSpec } from '../../../core/model/spec/service.ts';

/** The fields that give a service its built image. */
const builtImageSchema = z.strictObject({
  image: z
    .string()
    .check(z.regex(new RegExp(`^${BUILT_IMAGE_PREFIX}[a-z0-9-]{1,63}:[0-9a-f]{16}$`))),
  architecture: z.array(boundedString(32)).check(maxItems(16)),
});
export type BuiltImage = z.output<typeof builtImageSchema>;

export const projectAdditionsSchema = z.strictObject({
  /** By the name of the service. */
  images: z.record(nameSchema, builtImageSchema),
  /** The names of artifacts, by the name of a shared volume. */
  seeds: z.record(nameSchema, nameSchema),
});
type ProjectAdditions = z.output<typeof projectAdditionsSchema>;

export function withAdditions(resource: Resource, { images, seeds }: ProjectAdditions): Resource {
  const spec = resource.kind === 'Service' ? (resource.spec as ServiceSpec) : undefined;
  if (spec?.runtime !== 'container') return resource;
  const volumes = spec.volumes.map((one) =>
    one.owner && Object.hasOwn(seeds, one.name) ? { ...one, seed: seeds[one.name] } : one,
  );
  const built = images[resource.metadata.name];
  if (!built) return { ...resource, spec: { ...spec, volumes } };
  const { imageLogin: _, imagePullPolicy: __, directPull: ___, ...rest } = spec;
  const { architecture, image } = built;
  const placement = { ...spec.placement, architecture };
  return { ...resource, spec: { ...rest, volumes, image, placement } };
}
