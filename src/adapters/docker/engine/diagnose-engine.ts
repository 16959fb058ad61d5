/** For `tendril doctor`: whether a node could use the container engine, and what to do if not. */
import { existsSync } from 'node:fs';
import { CodedError } from '../../../core/model/errors.ts';
import { EngineHttp, parseReply, succeeded } from './engine-http.ts';
import { versionSchema } from './engine-schemas.ts';
import { engineSocketPath } from './engine-socket.ts';
import { chooseVersion } from './engine-version.ts';

const TIMEOUT_MS = 3_000;

type Variables = Readonly<Record<string, string | undefined>>;

export interface EngineDiagnosis {
  readonly finding: string;
  /** Undefined if the engine works and is safe. */
  readonly advice?: string;
}

export async function diagnoseEngine(env: Variables): Promise<EngineDiagnosis> {
  const socket = engineSocketPath(env.DOCKER_HOST);
  if (!socket.ok)
    return {
      finding: socket.error,
      advice:
        'The engine must run on this machine. Unset DOCKER_HOST, or point it at a local socket.',
    };
  const path = socket.value;
  const place = env.DOCKER_HOST ? `${path} (DOCKER_HOST)` : path;
  const http = new EngineHttp(path);
  try {
    const reply = await http.call({ method: 'GET', path: '/version', idleTimeoutMs: TIMEOUT_MS });
    const { name, unsafeRunc } = chooseVersion(parseReply(versionSchema, succeeded(reply).text));
    const advice = `runc ${unsafeRunc} cannot confine a container (CVE-2025-31133), so this node accepts no new containers from developers. Upgrade runc to 1.3.3 or later, or use the built-in container backend.`;
    return { finding: `${name} at ${place}`, ...(unsafeRunc && { advice }) };
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    if (error.code === 'unavailable')
      return explainSilence(place, error.cause, otherSocket(env, path));
    const advice = 'Use the socket of Docker 19.03 or newer, or of Podman.';
    return { finding: `${place}: ${error.message}`, advice };
  } finally {
    http.close();
  }
}

function explainSilence(place: string, cause: unknown, other?: string): EngineDiagnosis {
  const code = cause instanceof Error && 'code' in cause ? cause.code : null;
  if (code === 'EACCES')
    return {
      finding: `this user cannot access ${place}`,
      advice: 'Run tendril as root, or add the user to the docker group and log in again.',
    };
  const finding =
    code === 'ENOENT'
      ? `there is no socket ${place}`
      : `no container engine is responding at ${place}`;
  if (other !== undefined)
    return { finding, advice: `Found a different socket. Set DOCKER_HOST=unix://${other}` };
  const advice = 'To run containers, start Docker, or Podman: systemctl enable --now podman.socket';
  return { finding, advice };
}

/**
 * Returns an existing engine socket other than `tried`, looking in the default locations of Docker
 * and Podman for this user and for root.
 */
function otherSocket({ XDG_RUNTIME_DIR: own }: Variables, tried: string): string | undefined {
  return [...(own ? [own] : []), '/var/run']
    .flatMap((folder) => [`${folder}/docker.sock`, `${folder}/podman/podman.sock`])
    .find((path) => path !== tried && existsSync(path));
}
