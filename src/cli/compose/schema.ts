/**
 * The fields of a Compose file that Tendril supports, after interpolation, at which point numbers
 * and booleans can be strings. The names follow the Compose Specification.
 */
import * as z from 'zod/mini';

const scalar = z.pipe(
  z.union([z.string(), z.number(), z.boolean()], 'expected a string or a number'),
  z.transform(String),
);
const number = z.pipe(
  z.union([z.string(), z.number()], 'expected a number'),
  z.transform((value, context) => {
    const parsed = typeof value === 'string' && value.trim() === '' ? Number.NaN : Number(value);
    if (Number.isFinite(parsed)) return parsed;
    context.issues.push({ code: 'custom', message: 'expected a number', input: value });
    return z.NEVER;
  }),
);
const boolean = z.pipe(
  z.union([z.boolean(), z.enum(['true', 'false'])], 'expected true or false'),
  z.transform((value) => String(value) === 'true'),
);
const list = z.array(scalar);
/**
 * Variables or labels, written as a list (`[NAME=value, NAME]`) or as a map (`{ NAME: value }`).
 */
const assignments = z.union(
  [list, z.record(z.string(), z.nullable(scalar))],
  'expected a list of NAME=value, or a map',
);
const command = z.union([z.string(), list], 'expected a string or a list');

const envFileSchema = z.strictObject({
  path: z.string(),
  required: z._default(boolean, true),
  format: z.optional(z.literal('raw')),
});

const portSchema = z.strictObject({
  target: number,
  published: z.optional(scalar),
  host_ip: z.optional(z.string()),
  protocol: z.optional(z.string()),
  name: z.optional(z.string()),
  mode: z.optional(z.string()),
  app_protocol: z.optional(z.string()),
});
export type LongPort = z.output<typeof portSchema>;

const volumeSchema = z.strictObject({
  type: z.string(),
  source: z.optional(z.string()),
  target: z.string(),
  read_only: z._default(boolean, false),
  consistency: z.optional(z.string()),
  bind: z.optional(z.record(z.string(), z.unknown())),
  volume: z.optional(z.record(z.string(), z.unknown())),
  tmpfs: z.optional(z.strictObject({ size: z.optional(scalar) })),
});
export type LongVolume = z.output<typeof volumeSchema>;

const deviceSchema = z.strictObject({
  source: z.string(),
  target: z.optional(z.string()),
  permissions: z.optional(z.string()),
});

const grantSchema = z.strictObject({
  source: z.string(),
  target: z.optional(z.string()),
  uid: z.optional(scalar),
  gid: z.optional(scalar),
  mode: z.optional(scalar),
});
export type LongGrant = z.output<typeof grantSchema>;
const grants = z.optional(z.array(z.union([z.string(), grantSchema])));

const healthSchema = z.strictObject({
  test: z.optional(command),
  interval: z.optional(z.string()),
  timeout: z.optional(z.string()),
  retries: z.optional(number),
  start_period: z.optional(z.string()),
  start_interval: z.optional(z.string()),
  disable: z.optional(boolean),
});
export type HealthCheck = z.output<typeof healthSchema>;

const amountsSchema = z.strictObject({
  cpus: z.optional(number),
  memory: z.optional(scalar),
});

const deploySchema = z.strictObject({
  mode: z.optional(z.string()),
  replicas: z.optional(number),
  resources: z.optional(
    z.strictObject({
      limits: z.optional(amountsSchema),
      reservations: z.optional(amountsSchema),
    }),
  ),
  update_config: z.optional(
    z.strictObject({ order: z.optional(z.enum(['start-first', 'stop-first'])) }),
  ),
  restart_policy: z.optional(
    z.strictObject({
      condition: z.optional(z.string()),
      delay: z.optional(z.string()),
      max_attempts: z.optional(number),
      window: z.optional(z.string()),
    }),
  ),
});
export type DeploySection = z.output<typeof deploySchema>;

export const composeServiceSchema = z.strictObject({
  image: z.string('is missing; expected the name of an image'),
  pull_policy: z.optional(z.string()),
  entrypoint: z.optional(command),
  command: z.optional(command),
  working_dir: z.optional(z.string()),
  user: z.optional(scalar),
  platform: z.optional(z.string()),
  environment: z._default(assignments, {}),
  env_file: z.optional(
    z.union(
      [z.string(), z.array(z.union([z.string(), envFileSchema]))],
      'expected a file or a list of files',
    ),
  ),
  ports: z._default(z.array(z.union([z.string(), z.number(), portSchema])), []),
  expose: z._default(list, []),
  volumes: z._default(z.array(z.union([z.string(), volumeSchema])), []),
  tmpfs: z._default(command, []),
  devices: z._default(z.array(z.union([z.string(), deviceSchema])), []),
  cap_add: z._default(list, []),
  cap_drop: z._default(list, []),
  network_mode: z.optional(z.string()),
  secrets: grants,
  configs: grants,
  depends_on: z._default(
    z.union([
      z.array(z.string()),
      z.record(
        z.string(),
        z.strictObject({
          condition: z.optional(z.string()),
          required: z.optional(boolean),
          restart: z.optional(boolean),
        }),
      ),
    ]),
    [],
  ),
  links: z._default(z.array(z.string()), []),
  networks: z.optional(
    z.union([
      z.array(z.string()),
      z.record(
        z.string(),
        z.nullable(z.strictObject({ aliases: z._default(z.array(z.string()), []) })),
      ),
    ]),
  ),
  healthcheck: z.optional(healthSchema),
  deploy: z._default(deploySchema, {}),
  restart: z.optional(z.string()),
  stop_grace_period: z.optional(z.string()),
  labels: z._default(assignments, {}),
  container_name: z.optional(z.string()),
  scale: z.optional(number),
  mem_limit: z.optional(scalar),
  cpus: z.optional(number),
});
export type ComposeService = z.output<typeof composeServiceSchema>;

/** A config or a secret at the top level of the file. */
export const contentsSchema = z.strictObject({
  file: z.optional(z.string()),
  environment: z.optional(z.string()),
  content: z.optional(z.string()),
});
export type ComposeContents = z.output<typeof contentsSchema>;

/** A mapping whose fields are validated separately. */
const section = z.record(z.string(), z.unknown());

export const composeFileSchema = z.strictObject({
  name: z.optional(scalar),
  services: z.record(z.string(), section),
  configs: z._default(z.record(z.string(), section), {}),
  secrets: z._default(z.record(z.string(), section), {}),
  volumes: z._default(z.record(z.string(), z.nullable(section)), {}),
  networks: z._default(z.record(z.string(), z.nullable(section)), {}),
});
