/** How resources record the application that owns them (ADR 0022). */
import * as z from 'zod/mini';
import { NAME_PATTERN } from '../../base/ids.ts';
import type { Labels } from '../labels.ts';

/** The label of every member. Its value is the application's name, without the namespace. */
export const APPLICATION_LABEL = 'tendril/application';

export function applicationIn(labels: Labels): string | undefined {
  return labels[APPLICATION_LABEL];
}

/** Labels stay with the orchestrator that declares a service, so its spec carries this to sites. */
export const membershipSchema = z.strictObject({
  name: z.string().check(z.regex(NAME_PATTERN)),
  /** The members may run on different nodes. */
  isSpread: z.optional(z.literal(true)),
  /** This version of the application does not have the service, so no instance runs. */
  isAbsent: z.optional(z.literal(true)),
});
export type ApplicationMembership = z.output<typeof membershipSchema>;

export function isAbsent(
  spec: { readonly application?: ApplicationMembership | undefined } | undefined,
) {
  return spec?.application?.isAbsent === true;
}
