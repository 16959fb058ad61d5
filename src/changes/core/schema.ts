/** The preview of a change, as the API returns it. */
import * as z from 'zod/mini';

/** `rewrite` changes the files of a running instance, and `signal` also sends it SIGHUP. */
export const SERVICE_ACTIONS = ['stop', 'start', 'restart', 'signal', 'rewrite', 'stay'] as const;
export type ServiceAction = (typeof SERVICE_ACTIONS)[number];

export const previewSchema = z.strictObject({
  /** What happens to each service, and where. Without sites, the scheduler chooses them. */
  effects: z.array(
    z.strictObject({
      service: z.string(),
      action: z.enum(SERVICE_ACTIONS),
      sites: z.array(z.string()),
    }),
  ),
  /** What needs consent. The request has to name each `field` in the header Tendril-Accept. */
  harms: z.array(z.strictObject({ field: z.string(), message: z.string() })),
  /** With `?basis=`, the request is refused if one of its resources has changed since. */
  basis: z.string(),
});
export type ChangePreview = z.output<typeof previewSchema>;

export const keyPatchSchema = z.strictObject({
  /** The new value of each key, or null to remove the key. All other keys are kept. */
  keys: z.record(z.string(), z.nullable(z.string())),
  /** The other fields of the spec, such as `{}`, if the resource may have to be created. */
  create: z.optional(z.record(z.string(), z.string())),
});
export type KeyPatch = z.output<typeof keyPatchSchema>;
