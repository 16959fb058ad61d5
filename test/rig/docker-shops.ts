/**
 * A root and one-box shops. Each box has its own network and its own Docker with the Postgres
 * image, so that a Compose project can use the same names in every shop.
 */
import { must } from '../../src/core/base/assert.ts';
import { loadImage } from './debian-image.ts';
import { type Deployment, startDeployment } from './deployment.ts';
import { type DockerRig, startDockerRig } from './docker.ts';
import { Network, type NetworkHost } from './network.ts';
import { buildPostgresImage } from './postgres-image.ts';

export class DockerShops {
  readonly #engines = new Map<string, DockerRig>();
  #network: Network | undefined;
  #fleet: Deployment | undefined;

  get fleet(): Deployment {
    return must(this.#fleet, 'the shops are open');
  }

  /** Call `close` even if this fails. */
  async open(shops: readonly string[]): Promise<void> {
    const network = await Network.open();
    this.#network = network;
    const add = async (name: string) => {
      const host = await network.add(name);
      return shops.includes(name) ? this.#addEngine(name, host) : host;
    };
    this.#fleet = await startDeployment({ network: { add } });
    for (const shop of shops) await this.#fleet.addOrchestrator(shop, 'root', true);
  }

  async #addEngine(shop: string, host: NetworkHost): Promise<NetworkHost> {
    const engine = await startDockerRig({ place: host });
    this.#engines.set(shop, engine);
    await loadImage(engine, await buildPostgresImage());
    return { ...host, command: [...host.command, 'env', `DOCKER_HOST=${engine.dockerHost}`] };
  }

  /** Runs the script in each running container of the service, and returns their outputs. */
  async runInContainers(shop: string, service: string, script: string): Promise<string[]> {
    const engine = must(this.#engines.get(shop), `the engine of ${shop}`);
    const ids = await engine.docker(
      'ps',
      '--quiet',
      '--filter',
      `label=tendril.service=${service}`,
    );
    const runIn = (id: string) => engine.docker('exec', id, 'sh', '-c', script);
    return Promise.all(ids.split('\n').filter(Boolean).map(runIn));
  }

  async close(): Promise<void> {
    await this.#fleet?.abandon();
    await Promise.all([...this.#engines.values()].map((engine) => engine.stop()));
    await this.#network?.close();
  }
}
