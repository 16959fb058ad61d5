/**
 * Copies files to and from a container through the engine (runtime/archive-as-user of
 * ports/runtime.ts). The engine acts as root, so if the container runs as another user, this file
 * checks that user's permissions.
 */
import { posix } from 'node:path';
import { Readable } from 'node:stream';
import * as z from 'zod/mini';
import { CodedError } from '../../core/model/errors.ts';
import { readTar, writeTar } from '../../formats/tar.ts';
import type { InstanceArchives } from '../../ports/runtime.ts';
import { ContainerUser, refuseSpecialFiles } from '../shared/containers/container-user.ts';
import { isHere } from '../shared/containers/listening-ports.ts';
import type { EngineApi } from './engine/engine-api.ts';
import { parseReply, readRefusal, succeeded } from './engine/engine-http.ts';
import { containerSchema, pathStatSchema } from './engine/engine-schemas.ts';
import { tarOfEntries } from './tar.ts';

const configSchema = z.looseObject({
  HostConfig: z.looseObject({ CapDrop: z.nullish(z.array(z.string())) }),
  Mounts: z.nullish(z.array(z.looseObject({ RW: z.optional(z.boolean()) }))),
  Config: z.looseObject({
    User: z._default(z.string(), ''),
    WorkingDir: z._default(z.string(), ''),
  }),
});
/** `ModeDir` of Go's package io/fs. */
const FOLDER_MODE = 2 ** 31;

export async function openArchives(
  api: Pick<EngineApi, 'calls' | 'version'>,
  name: string,
  signal: AbortSignal,
): Promise<InstanceArchives> {
  const engine = api.calls;
  const inspection = { method: 'GET', path: `/containers/${name}/json` } as const;
  const { text } = succeeded(await engine.call(inspection));
  const { Config, HostConfig, Mounts } = parseReply(configSchema, text);
  const { Id: containerId, State } = parseReply(containerSchema, text);
  const pid = State.Pid;
  // Without CAP_DAC_OVERRIDE, even root is subject to file permissions.
  const isLimited = HostConfig.CapDrop?.some((name) => /ALL|DAC_OVERRIDE/i.test(name));
  const isRoot = /^(|root|0)(:|$)/.test(Config.User) && !isLimited;
  const user = isRoot
    ? null
    : ContainerUser.of(pid === 0 || isHere({ containerId, pid }) ? pid : null);
  const archiveAt = (path: string) =>
    ({ path: `/containers/${containerId}/archive`, query: { path }, signal }) as const;

  /** Follows a symbolic link at the end of the path. Returns null if there is no such file. */
  const find = async (
    given: string,
    follows = true,
  ): Promise<{ path: string; isFolder: boolean } | null> => {
    const path = posix.resolve('/', Config.WorkingDir, given);
    const response = (await engine.stream({ method: 'HEAD', ...archiveAt(path) })).resume();
    const header = response.headers['x-docker-container-path-stat'];
    if (header === undefined) return null;
    const stat = parseReply(pathStatSchema, Buffer.from(String(header), 'base64').toString());
    if (follows && stat.linkTarget !== '') return find(stat.linkTarget, false);
    return { path, isFolder: stat.mode >= FOLDER_MODE };
  };
  const locate = async (given: string): Promise<string> => {
    const found = await find(given);
    if (found === null) throw new CodedError('copy_failed', `${given} does not exist`);
    return found.path;
  };

  return {
    isFolder: async (path) => (await find(path))?.isFolder ?? false,
    async *read(given) {
      const path = await locate(given);
      const response = await engine.stream({ method: 'GET', ...archiveAt(path) });
      if (response.statusCode !== 200) succeeded(await readRefusal(response));
      yield* user ? writeTar(user.readable(posix.dirname(path), readTar(response))) : response;
    },
    async write(given, archive) {
      // Podman writes to the source of a stopped container's mount, even a read-only one. The
      // container can exit at any time, and any path can lead there through a link (ADR 0038).
      if (Mounts?.some(({ RW }) => !RW) && (await api.version()).isPodman)
        throw new CodedError(
          'copy_failed',
          "Podman would not protect this container's read-only mounts; copy while the container runs and has tar, or use tendril volume cp",
        );
      const folder = await locate(given);
      // Parse and re-encode the archive instead of forwarding the client's bytes, because the
      // engine's parser might interpret them differently.
      const entries = refuseSpecialFiles(readTar(archive));
      const allowed = tarOfEntries(user ? user.writable(folder, entries) : entries);
      const body = Readable.from(allowed, { objectMode: false });
      const query = { path: folder, noOverwriteDirNonDir: 'true' };
      const response = await engine.stream({ method: 'PUT', ...archiveAt(folder), query, body });
      succeeded(await readRefusal(response));
    },
  };
}
