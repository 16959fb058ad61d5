/** The three services of a shop, their releases, and which release the operator wants. */
import { randomBytes } from 'node:crypto';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MOSQUITTO_DATA } from '../../rig/mosquitto-image.ts';
import { POSTGRES_DATA } from '../../rig/postgres-image.ts';
import { BROKER_LABEL, type ShopChain } from './chain.ts';
import type { ShopService, StorageKind } from './layout.ts';
import { HOST_FOLDERS } from './machine.ts';

/** Each release has an artifact of this size, which takes several seconds on a slow link. */
const PAYLOAD_BYTES = 256 * 1024;

export interface ShopSettings {
  readonly storage: Readonly<Record<'db' | 'mqtt', StorageKind>>;
  /** How many sites update at once. */
  readonly maxParallel: number;
}

/** `crashes`: the program exits at once. `fits nowhere`: no node has a label that it needs. */
export type BadRelease = 'crashes' | 'fits nowhere';

export class Application {
  /** The release of each service that all sites should converge to. */
  wanted: Record<ShopService, number> = { db: 0, mqtt: 0, till: 0 };
  readonly #chain: ShopChain;
  readonly #init: ShopSettings & { readonly folder: string; readonly evidence: string };
  #releases = 0;

  constructor(
    chain: ShopChain,
    init: ShopSettings & { readonly folder: string; readonly evidence: string },
  ) {
    this.#chain = chain;
    this.#init = init;
  }

  /** Applies a new release. It becomes the wanted one unless it has a defect. */
  async release(service: ShopService, defect?: BadRelease): Promise<void> {
    const release = ++this.#releases;
    const folder = this.#pathOf(service, release);
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'payload'), randomBytes(PAYLOAD_BYTES));
    if (service === 'till')
      await copyFile(join(import.meta.dirname, 'till.py'), join(folder, 'till.py'));
    const spec = this.#specOf(service, release, defect);
    const metadata = { name: service };
    const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata, spec };
    await writeFile(`${folder}.json`, JSON.stringify(manifest));
    await this.#chain.tendril('artifact', 'put', `${service}-${release}`, folder);
    if (!defect) this.wanted[service] = release;
    await this.#chain.tendril('apply', '-f', `${folder}.json`);
  }

  /** Applies the manifest of the wanted release again. */
  async reapply(service: ShopService): Promise<void> {
    await this.#chain.tendril('apply', '-f', `${this.#pathOf(service, this.wanted[service])}.json`);
  }

  #pathOf(service: ShopService, release: number): string {
    return join(this.#init.folder, `${service}-${release}`);
  }

  #specOf(service: ShopService, release: number, defect?: BadRelease): object {
    const { evidence, maxParallel, storage } = this.#init;
    const isBroken = defect === 'crashes';
    const program = service === 'till' ? TILL : CONTAINERS[service](storage[service], isBroken);
    return {
      ...program,
      replicas: 'per-site',
      env: {
        RELEASE: String(release),
        ...(isBroken && { BROKEN: 'yes' }),
        ...(service === 'db' && { POSTGRES_HOST_AUTH_METHOD: 'trust' }),
        // biome-ignore lint/suspicious/noTemplateCurlyInString: Tendril expands this template.
        ...(service === 'till' && { SHOP: '${cluster.name}', EVIDENCE: evidence }),
      },
      artifacts: [
        { name: `${service}-${release}`, path: service === 'till' ? 'release' : '/release' },
      ],
      placement: {
        labels: {
          ...(service === 'mqtt' && { [BROKER_LABEL]: 'yes' }),
          ...(defect === 'fits nowhere' && { disk: 'sdd' }),
        },
      },
      // For a container this is a limit, and the default would slow down Postgres.
      resources: { cpu: 1 },
      update: { maxParallel, provenAfter: '1s' },
      restart: { backoff: '100ms', maxBackoff: '1s' },
    };
  }
}

/** The command line of each service's main process, by which the monitor finds it. */
export const COMMANDS: Readonly<Record<ShopService, readonly string[]>> = {
  db: ['postgres', '-c', 'shared_buffers=16MB'],
  mqtt: ['mosquitto', '-c', '/mosquitto/config/mosquitto.conf'],
  till: ['/usr/bin/python3', 'release/till.py'],
};

const TILL = {
  runtime: 'process',
  command: COMMANDS.till,
  ports: [{ name: 'http' }],
  uses: [{ service: 'db' }, { service: 'mqtt' }],
};

const CONTAINERS = {
  db: (storage: StorageKind, isBroken: boolean) => ({
    runtime: 'container',
    image: 'localhost/postgres:test',
    command: isBroken ? ['postgres', '-c', 'shared_bufers=16MB'] : COMMANDS.db,
    ports: [{ name: 'sql', containerPort: 5432 }],
    files: [
      {
        path: '/docker-entrypoint-initdb.d/sales.sql',
        text: 'create table sales (shop text, id text primary key);\n',
      },
    ],
    ...storageFields(storage, 'db', POSTGRES_DATA),
  }),
  mqtt: (storage: StorageKind, isBroken: boolean) => ({
    runtime: 'container',
    image: 'localhost/mosquitto:test',
    command: isBroken ? ['mosquitto', '-c', '/missing.conf'] : COMMANDS.mqtt,
    ports: [{ name: 'mqtt', containerPort: 1883 }],
    ...storageFields(storage, 'mqtt', MOSQUITTO_DATA),
  }),
};

function storageFields(storage: StorageKind, service: ShopService, path: string): object {
  return {
    volume: { volumes: [{ name: 'data', path }] },
    'host folder': { mounts: [{ source: `${HOST_FOLDERS}/${service}`, target: path }] },
    'image volume': {},
  }[storage];
}
