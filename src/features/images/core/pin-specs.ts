/**
 * Writes `imageDigest` wherever a spec names an image: at its top, in its variants, and in the
 * patches of a per-site project.
 */
import type { Resource } from '../../../core/kinds/kind.ts';
import { readPatch, type SitePatches } from '../../../core/model/spec/site-table-schema.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import type { ContainerProgram } from './image-uses.ts';

export type ImageFields = Pick<ContainerProgram, 'image' | 'imageLogin' | 'imagePullPolicy'>;

/** Returns undefined if the engines of the nodes have to provide the image. */
export type FindDigest = (fields: ImageFields) => string | undefined;

/** What the spec of a service, the spec of a task and a variant have in common. */
interface PinnableFields extends Partial<ImageFields> {
  readonly directPull?: boolean;
  readonly imageDigest?: string;
  readonly variants?: readonly object[];
  readonly sitePatches?: SitePatches;
}

/** Pins a Service, a Task, or the members of an Application. */
export function pinResource(resource: Resource, find: FindDigest): Resource {
  if (resource.kind === 'Service' || resource.kind === 'Task')
    return { ...resource, spec: pinSpec(Object(resource.spec), find) };
  if (resource.kind !== 'Application') return resource;
  const spec = resource.spec as ApplicationSpec; // parsed with the schema of its kind
  const resources = spec.resources.map((one) => pinResource(one, find));
  return { ...resource, spec: { ...spec, resources } };
}

export function pinSpec<Spec extends object>(spec: Spec, find: FindDigest): Spec {
  const { imageDigest: _, ...fields }: PinnableFields = spec;
  const { directPull, image, sitePatches, variants } = fields;
  if (variants) return { ...spec, variants: variants.map((one) => pinSpec(one, find)) };
  if (image === undefined) return spec;
  const imageDigest = directPull ? undefined : find({ ...fields, image });
  const pinned = { ...fields, ...(imageDigest && { imageDigest }) } as Spec; // the field is optional
  if (!sitePatches) return pinned;
  const patches = sitePatches.map(({ patch, paths }) => ({
    patch: pinPatch(pinned, patch, find),
    paths,
  }));
  return { ...pinned, sitePatches: patches };
}

/** A site keeps the digest of `base`, unless its patch names another image. */
export function pinPatch(base: object, text: string, find: FindDigest): string {
  const patch = readPatch(text);
  if (!patch.fields) return text;
  const { imageDigest: _, ...changes }: PinnableFields = patch.fields;
  if (!('image' in changes))
    return JSON.stringify({
      ...patch,
      fields: Object.keys(changes).length > 0 ? changes : undefined,
    });
  const { sitePatches: __, ...site }: PinnableFields = { ...base, ...changes };
  const { imageDigest = null } = pinSpec(site, find);
  return JSON.stringify({ ...patch, fields: { ...changes, imageDigest } });
}

/** A quick test that spares other specs the work of pinning. */
export function mayNameImage(spec: unknown): boolean {
  const { image, resources, variants } = Object(spec);
  if (Array.isArray(resources)) return resources.some((member) => mayNameImage(member.spec));
  return image !== undefined || variants !== undefined;
}

/** The images that `pin` asks for, in order, so that a caller can resolve them first. */
export function listNamedImages(pin: (find: FindDigest) => unknown): ImageFields[] {
  const images: ImageFields[] = [];
  pin((fields) => void images.push(fields));
  return images;
}
