/**
 * The health checks of a service. Its nodes carry them out (core/agent/health.ts). Each asks the
 * program over HTTP, or whether it listens on a TCP port, or runs a command in the instance.
 */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../base/duration.ts';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { quantity, words } from './fields.ts';
import type { PortSpec } from './service.ts';

/** In the order in which they begin. */
export const CHECK_KINDS = ['startup', 'readiness', 'liveness'] as const;
export type CheckKind = (typeof CHECK_KINDS)[number];

const pauseSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration from 100ms to 1h, such as 10s',
  limits.healthCheckMinMs,
  limits.healthCheckMaxMs,
);

/** The name of a TCP port in `ports`. Without it, the first one. */
const port = z.optional(boundedString(63));

/** `interval`, `threshold`: the defaults. */
function checkSchema(interval: number, threshold: number) {
  return z
    .strictObject({
      /** A GET that is answered with a status from 200 to 399. */
      http: z.optional(
        z.strictObject({
          path: z._default(
            boundedString(1024).check(z.regex(/^\/[!-~]*$/, 'a path such as /health, no spaces')),
            '/',
          ),
          port,
        }),
      ),
      /** The program listens on the port. */
      tcp: z.optional(z.strictObject({ port })),
      /** A command in the instance that ends with exit code 0. */
      command: z.optional(words.check(z.minLength(1, 'specify the program to run'))),
      /** The time between the beginnings of two checks. */
      interval: z._default(pauseSchema, interval),
      timeout: z._default(pauseSchema, 1_000),
      /** The number of failures in a row that count. */
      threshold: z._default(z.int().check(z.minimum(1), z.maximum(1_000)), threshold),
    })
    .check(
      z.refine(
        ({ http, tcp, command }) =>
          [http, tcp, command].filter((one) => one !== undefined).length === 1,
        'a check needs exactly one of http, tcp and command',
      ),
    );
}

export const healthSchema = z.strictObject({
  /** The other checks begin after it has passed once. */
  startup: z.optional(checkSchema(1_000, 60)),
  /** Whether clients can be sent to the instance. */
  readiness: z.optional(checkSchema(10_000, 3)),
  /** An instance that fails it is restarted. */
  liveness: z.optional(checkSchema(10_000, 3)),
});
type HealthSpec = z.output<typeof healthSchema>;
export type HealthCheckSpec = NonNullable<HealthSpec[CheckKind]>;

/** The port that an HTTP or TCP check asks. */
export function checkedPort(
  { http, tcp }: HealthCheckSpec,
  ports: readonly PortSpec[],
): PortSpec | undefined {
  const name = (http ?? tcp)?.port;
  return ports.find((one) => one.protocol === 'tcp' && (name === undefined || one.name === name));
}

/** Finds checks that ask a port which the service does not have. */
export function checkHealthPorts(spec: {
  readonly health: HealthSpec;
  readonly ports: readonly PortSpec[];
}): z.core.$ZodRawIssue[] {
  return CHECK_KINDS.flatMap((kind) => {
    const check = spec.health[kind];
    const by = check?.http ? 'http' : 'tcp';
    if (!check?.[by] || checkedPort(check, spec.ports)) return [];
    const name = check[by]?.port;
    return {
      code: 'custom',
      input: check,
      ...(name === undefined
        ? { path: ['health', kind, by], message: 'needs a TCP port: add one to spec.ports' }
        : {
            path: ['health', kind, by, 'port'],
            message: `spec.ports has no TCP port named "${name}"`,
          }),
    };
  });
}
