/** A client for the services of Docker Swarm. */
import { request } from 'node:http';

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
