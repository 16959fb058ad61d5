/**
 * The parts of the Docker Engine's responses that tendril reads. The schemas are loose, because
 * engines add fields and Podman omits some.
 */
import * as z from 'zod/mini';

const text = z.string();

/** GET /version */
export const versionSchema = z.looseObject({
  Version: text,
  ApiVersion: text,
  MinAPIVersion: z.optional(text),
  Components: z.optional(
    z.nullable(z.array(z.looseObject({ Name: text, Version: z.optional(text) }))),
  ),
});

/** GET /info */
export const infoSchema = z.looseObject({
  OSType: z.optional(text),
  Architecture: z.optional(text),
  NCPU: z.optional(z.int()),
  MemoryLimit: z.optional(z.boolean()),
  CpuCfsQuota: z.optional(z.boolean()),
  DockerRootDir: z.optional(text),
  DriverStatus: z.nullish(z.array(z.array(text))),
});

const labels = z.nullable(z.record(text, text));

/** GET /containers/json */
export const containerListSchema = z.array(
  z.looseObject({
    Id: text,
    Names: z.nullish(z.array(text)),
    ImageID: z._default(text, ''),
    State: text,
    Labels: labels,
  }),
);
export type ListedContainer = z.output<typeof containerListSchema>[number];

/** GET /containers/{id}/json */
export const containerSchema = z.looseObject({
  Id: text,
  /** The id of the image. */
  Image: text,
  Created: z.optional(text),
  LogPath: z.optional(text),
  Config: z.looseObject({ Labels: labels, Tty: z.optional(z.boolean()) }),
  State: z.looseObject({
    Status: text,
    ExitCode: z.int(),
    OOMKilled: z._default(z.boolean(), false),
    Error: z._default(text, ''),
    StartedAt: z._default(text, ''),
    FinishedAt: z._default(text, ''),
    Pid: z._default(z.int(), 0),
    Health: z.nullish(
      z.looseObject({
        Status: z.optional(text),
        Log: z.nullish(z.array(z.looseObject({ Output: z.optional(text) }))),
      }),
    ),
  }),
  NetworkSettings: z.optional(
    z.looseObject({
      Ports: z.nullish(z.record(text, z.nullable(z.array(z.looseObject({ HostPort: text }))))),
      Networks: z.optional(
        z.nullable(
          z.record(
            text,
            z.looseObject({
              Gateway: z._default(text, ''),
              IPAddress: z._default(text, ''),
              GlobalIPv6Address: z.optional(text),
            }),
          ),
        ),
      ),
    }),
  ),
});
export type InspectedContainer = z.output<typeof containerSchema>;

/** A header of GET /containers/{id}/archive */
export const pathStatSchema = z.looseObject({ mode: z.int(), linkTarget: z._default(text, '') });

/** GET /networks/{name} */
export const networkSchema = z.looseObject({
  Options: z.nullish(z.record(z.string(), z.string())),
  IPAM: z.looseObject({
    Config: z._default(
      z.nullable(
        z.array(z.looseObject({ Subnet: z._default(text, ''), Gateway: z._default(text, '') })),
      ),
      null,
    ),
  }),
});

/** POST /containers/create */
export const createdSchema = z.looseObject({ Id: text });

/** GET /exec/{id}/json */
export const execSchema = z.looseObject({
  Running: z.boolean(),
  /** Null while the command is running. */
  ExitCode: z._default(z.nullable(z.int()), null),
  /** The command's pid on the engine's machine; 0 until it starts. */
  Pid: z._default(z.int(), 0),
});
export type InspectedExec = z.output<typeof execSchema>;

/** GET /images/{name}/json */
export const imageSchema = z.looseObject({
  Id: text,
  RepoTags: z.nullish(z.array(text)),
  RepoDigests: z.nullish(z.array(text)),
  RootFS: z.nullish(z.looseObject({ Layers: z.nullish(z.array(text)) })),
  Architecture: z._default(text, ''),
  Config: z.nullish(
    z.looseObject({
      Env: z.nullish(z.array(text)),
      Volumes: z.nullish(z.record(text, z.unknown())),
    }),
  ),
});
export type InspectedImage = z.output<typeof imageSchema>;

/** GET /images/json */
export const imageListSchema = z.array(
  z.looseObject({ Id: text, RepoTags: z.nullish(z.array(text)) }),
);

/** One line of POST /images/create and POST /images/load. */
export const progressLineSchema = z.looseObject({
  errorDetail: z.nullish(z.looseObject({ message: z.optional(text) })),
  /** Deprecated since API 1.48, but Podman's own endpoints send nothing else. */
  error: z.optional(text),
});

/** One line of GET /events. */
export const eventSchema = z.looseObject({
  Action: text,
  Actor: z.looseObject({ ID: text, Attributes: z.nullable(z.record(text, text)) }),
  timeNano: z.optional(z.number()),
  time: z.optional(z.number()),
});

/** The body of any error response. */
export const refusalSchema = z.looseObject({ message: text });
