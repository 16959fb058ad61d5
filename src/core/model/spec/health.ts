/**
 * The health checks of a service, which its nodes run (core/agent/health.ts). A check sends an HTTP
 * request, tests whether the program listens on a TCP port, or runs a command in the instance.
 */
import * as z from 'zod/mini';
import { DURATION_PATTERN, parseDurationMs } from '../../base/duration.ts';
import { boundedString } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { durationSchema, quantity, words } from './fields.ts';
import type { PortSpec } from './service.ts';

/** The kinds of health checks, in the order in which they start. */
export const CHECK_KINDS = ['startup', 'readiness', 'liveness'] as const;
export type CheckKind = (typeof CHECK_KINDS)[number];

const pauseSchema = quantity(
  parseDurationMs,
  DURATION_PATTERN,
  'a duration from 100ms to 1h, such as 10s',
  limits.healthCheckMinMs,
  limits.healthCheckMaxMs,
);

/** The name of a TCP port in `ports`. Defaults to the first one. */
const port = z.optional(boundedString(63));

/** Builds the schema of one health check, with `interval` and `threshold` as its defaults. */
function checkSchema(interval: number, threshold: number) {
  return z
    .strictObject({
      /** Passes if a GET request returns a status from 200 to 399. */
      http: z.optional(
        z.strictObject({
          path: z._default(
            boundedString(1024).check(
              z.regex(/^\/[!-~]*$/, 'expected a path such as /health, without spaces'),
            ),
            '/',
          ),
          port,
        }),
      ),
      /** Passes if the program listens on the port. */
      tcp: z.optional(z.strictObject({ port })),
      /** Passes if this command, run in the instance, exits with code 0. */
      command: z.optional(words.check(z.minLength(1, 'specify the program to run'))),
      /** The time from the start of one check to the start of the next. */
      interval: z._default(pauseSchema, interval),
      timeout: z._default(pauseSchema, 1_000),
      /** The number of consecutive failures after which the check counts as failed. */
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

const engineIntervalSchema = durationSchema.check(
  z.refine((ms) => ms === 0 || ms >= limits.healthCheckMinMs, 'expected at least 100ms'),
);

/**
 * A check that the container engine runs, like `healthcheck` in a Compose file. A field that is
 * omitted or 0 has the value of the image's `HEALTHCHECK`, or else the engine's default.
 */
const engineCheckSchema = z.strictObject({
  /** `[CMD, program, ...]`, `[CMD-SHELL, line]`, `[NONE]`, or a line for the shell. */
  test: z.optional(
    z.union([
      boundedString(limits.commandWordBytes).check(z.minLength(1)),
      words.check(
        z.refine(
          ([kind, ...rest]) =>
            kind === 'NONE' || ((kind === 'CMD' || kind === 'CMD-SHELL') && rest.length > 0),
          'expected [CMD, program, ...], [CMD-SHELL, line] or [NONE]',
        ),
      ),
    ]),
  ),
  interval: z.optional(engineIntervalSchema),
  timeout: z.optional(durationSchema),
  /** The number of consecutive failures after which the container is unhealthy. */
  retries: z.optional(z.int().check(z.minimum(0))),
  /** Failures within this time after the start do not count, until a check has passed. */
  startPeriod: z.optional(durationSchema),
  /** The interval during `startPeriod`. */
  startInterval: z.optional(engineIntervalSchema),
  /** Turns off the image's check. */
  disable: z.optional(z.boolean()),
});
export type EngineCheckSpec = z.output<typeof engineCheckSchema>;

export const healthSchema = z.strictObject({
  /** The other checks start once the startup check has passed. */
  startup: z.optional(checkSchema(1_000, 60)),
  /** Decides whether clients are routed to the instance. */
  readiness: z.optional(checkSchema(10_000, 3)),
  /** An instance that fails this check is restarted. */
  liveness: z.optional(checkSchema(10_000, 3)),
  /** Takes the place of `readiness`. A container without a check need not open all its ports. */
  engine: z.optional(engineCheckSchema),
});
type HealthSpec = z.output<typeof healthSchema>;
export type HealthCheckSpec = NonNullable<HealthSpec[CheckKind]>;

/** The port that an HTTP or TCP check probes. */
export function checkedPort(
  { http, tcp }: HealthCheckSpec,
  ports: readonly PortSpec[],
): PortSpec | undefined {
  const name = (http ?? tcp)?.port;
  return ports.find((one) => one.protocol === 'tcp' && (name === undefined || one.name === name));
}

/** Identifies a port across versions, which may rename it or publish it elsewhere. */
export function portKeyOf({ containerPort, name }: PortSpec): string {
  return `${containerPort ?? name}`;
}

/** Finds checks that refer to a port that the service does not have. */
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
