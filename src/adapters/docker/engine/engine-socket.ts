import { ok, type Result, refused } from '../../../core/base/result.ts';

const DEFAULT_SOCKET = '/var/run/docker.sock';

/**
 * Returns the path in `DOCKER_HOST`, or an explanation when it does not name a local socket.
 */
export function engineSocketPath(dockerHost: string | undefined): Result<string, string> {
  if (dockerHost === undefined || dockerHost === '') return ok(DEFAULT_SOCKET);
  const path = /^unix:\/\/(\/.+)$/.exec(dockerHost)?.[1];
  if (path !== undefined) return ok(path);
  // Do not echo the value, because it may contain a password.
  const scheme = /^([a-z]+):/.exec(dockerHost)?.[1];
  return refused(
    `DOCKER_HOST ${scheme ? `uses ${scheme}://` : 'is not an address'}; only unix:///path is supported`,
  );
}
