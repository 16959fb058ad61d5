/** What a manifest says about its own consequences, so that Git and scripts need no `--yes`. */
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { fullName, namespaceOf, shortName } from '../../core/base/namespaces.ts';
import type { Resource } from '../../core/kinds/kind.ts';

const name = boundedString(limits.nodePathLength).check(z.minLength(1));
const volume = z
  .string()
  .check(
    z.regex(
      /^([a-z0-9-]{1,63}\/)?[a-z0-9-]{1,63}$/,
      'expected a volume, such as data or shop-db/data',
    ),
  );
const harm = name.check(
  z.regex(
    /^(backup|data|hidden|stop|unchecked|uses):./,
    'expected a name from a refusal, such as data:shop/cache',
  ),
);

export const intentFields = {
  /** The harms that need no confirmation, such as `data:shop/cache` or `stop:shop@ulm`. */
  accept: z.optional(z.array(harm).check(maxItems(limits.consentDetails))),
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

/** The fields of a `ChangeQuery` that these manifests state, before features complete them. */
export function readIntent(written: readonly Resource[]) {
  const intents = written.flatMap(({ kind, metadata, spec }) =>
    // The cast is safe, because the spec was parsed with the schema of its kind.
    kind === 'Application' ? { ...(spec as Intent), application: metadata.name } : [],
  );
  const renames = intents.flatMap(({ application, renamedVolumes = {} }) =>
    Object.entries(renamedVolumes).map(([from, to]) => ({
      from: volumeIn(application, from),
      to: volumeIn(application, to),
    })),
  );
  const inactive = intents.flatMap(({ application, inactive = [] }) =>
    inactive.map((one) => fullName(one, namespaceOf(application))),
  );
  const accepted = intents.flatMap(({ accept = [] }) => accept);
  return { renames, accepted, retired: accepted, ...(inactive.length > 0 && { inactive }) };
}

/** `data` is a volume of the application itself, and `shop-db/data` one of a member. */
function volumeIn(application: string, written: string): string {
  const [own, owner = shortName(application)] = written.split('/').reverse();
  return `${fullName(owner, namespaceOf(application))}/${own}`;
}
