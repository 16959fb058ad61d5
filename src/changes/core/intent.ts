/** What a manifest says about its own consequences, so that Git and scripts need no `--yes`. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';

const name = boundedString(limits.nodePathLength).check(z.minLength(1));
const volume = z
  .string()
  .check(
    z.regex(
      /^([a-z0-9-]{1,63}\/)?[a-z0-9-]{1,63}$/,
      'expected a volume, such as data or shop-db/data',
    ),
  );
const names = z.array(name).check(maxItems(limits.consentDetails));

export const intentFields = {
  /** The harms that need no confirmation, such as `data:shop/cache` or `stop:shop@ulm`. */
  accept: z.optional(names),
  /** The new name of each renamed volume, which then keeps its data. */
  renamedVolumes: z.optional(
    z
      .record(volume, volume)
      .check(
        z.refine(
          (all) => Object.keys(all).length <= limits.consentDetails,
          `expected at most ${limits.consentDetails} volumes`,
        ),
      ),
  ),
  /** The services of a Compose file whose profile is not active. `tendril apply` writes it. */
  inactive: z.optional(z.array(name).check(maxItems(limits.manifestDocuments))),
};
export type Intent = z.output<z.ZodMiniObject<typeof intentFields>>;
