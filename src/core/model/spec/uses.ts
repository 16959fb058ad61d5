/** The field `uses` of a service: the services that it connects to (ADR 0031). */
import * as z from 'zod/mini';
import { NAME_HINT, NAME_PATTERN } from '../../base/ids.ts';
import { maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { connectionScopeSchema, TARGET_CHOICES } from '../messages/connections.ts';
import { fullNameSchema } from '../names.ts';
import { nearnessSchema } from './nearness.ts';

const portNameSchema = z.string().check(z.regex(NAME_PATTERN, `expected ${NAME_HINT}`));
const hostNameSchema = z
  .string()
  .check(
    z.regex(
      /^[A-Za-z0-9_](?:[A-Za-z0-9_.-]{0,251}[A-Za-z0-9_])?$/,
      'a host name may contain only letters, digits and ". _ -"',
    ),
  );
const useSchema = z.strictObject({
  service: fullNameSchema,
  /** Additional host names under which the program can reach the used service. */
  names: z._default(z.array(hostNameSchema).check(maxItems(limits.usedServiceNames)), []),
  /** Which instance of the used service gets a connection. */
  choose: z._default(z.enum(TARGET_CHOICES), 'any'),
  near: z.optional(nearnessSchema),
  scope: connectionScopeSchema,
  /** The name of a port of the used service. Defaults to its first port. */
  port: z.optional(portNameSchema),
});
export const usesSchema = z.array(useSchema).check(
  maxItems(limits.usedServices),
  z.refine((uses) => {
    const all = uses.flatMap(({ names, service }) => [service, ...names]);
    return new Set(all).size === all.length;
  }, 'contains a duplicate name'),
);
