/** Docker Swarm on a private engine, for comparison with Tendril's containers. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { request } from 'node:http';
import { promisify } from 'node:util';
import { type DockerRig, startDockerRig } from '../test/rig/docker.ts';
import { freePort } from '../test/rig/free-port.ts';

/** Swarm creates this bridge on the machine, outside the engine's data root. */
const SWARM_BRIDGE = 'docker_gwbridge';

/** A private engine needs root and the package docker.io of Debian. */
export function isSwarmPossible(): boolean {
  return process.getuid?.() === 0 && existsSync('/usr/sbin/dockerd');
}

/** Runs `use` with a new private engine that is a Swarm of one node, and removes it afterwards. */
export async function withSwarm<T>(use: (rig: DockerRig) => Promise<T>): Promise<T> {
  const rig = await startDockerRig({ own: true });
  const hadBridge = existsSync(`/sys/class/net/${SWARM_BRIDGE}`);
  try {
    await rig.docker(
      'swarm',
      'init',
      '--advertise-addr',
      '127.0.0.1',
      '--listen-addr',
      `127.0.0.1:${await freePort()}`,
    );
    return await use(rig);
  } finally {
    await rig.docker('swarm', 'leave', '--force').catch(() => undefined);
    await rig.stop();
    if (!hadBridge)
      await promisify(execFile)('ip', ['link', 'delete', SWARM_BRIDGE]).catch(() => undefined);
  }
}

/**
 * Services over the engine's API. Tendril is measured over its API too, so no time includes the
 * start of a command line.
 */
export class SwarmApi {
  readonly #socketPath: string;
  readonly #image: string;
  readonly #command: readonly string[];

  constructor(socketPath: string, image: string, command: readonly string[]) {
    this.#socketPath = socketPath;
    this.#image = image;
    this.#command = command;
  }

  async createService(name: string, replicas = 1): Promise<void> {
    await this.#call('POST', '/services/create', this.#spec(name, replicas));
  }

  async scale(name: string, replicas: number): Promise<void> {
    const { Version } = (await this.#call('GET', `/services/${name}`)) as {
      readonly Version: { readonly Index: number };
    };
    await this.#call(
      'POST',
      `/services/${name}/update?version=${Version.Index}`,
      this.#spec(name, replicas),
    );
  }

  /** With the same resource limits as the containers of Tendril. */
  #spec(name: string, replicas: number): object {
    return {
      Name: name,
      TaskTemplate: {
        ContainerSpec: { Image: this.#image, Args: this.#command, StopGracePeriod: 0 },
        Resources: { Limits: { NanoCPUs: 1e8, MemoryBytes: 64 * 2 ** 20 } },
      },
      Mode: { Replicated: { Replicas: replicas } },
    };
  }

  #call(method: string, path: string, content?: object): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const text = content === undefined ? '' : JSON.stringify(content);
      const headers = {
        'content-type': 'application/json',
        'content-length': Buffer.byteLength(text),
      };
      const call = request({ socketPath: this.#socketPath, method, path, headers }, (response) => {
        let body = '';
        response.setEncoding('utf8').on('data', (chunk: string) => {
          body += chunk;
        });
        response.on('end', () => {
          if ((response.statusCode ?? 500) < 300) resolve(body === '' ? null : JSON.parse(body));
          else reject(new Error(`${method} ${path}: ${body}`));
        });
      });
      call.on('error', reject);
      call.end(text);
    });
  }
}
