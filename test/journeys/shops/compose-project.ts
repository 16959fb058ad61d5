/**
 * Deploys the shops from project/compose.yaml, which never changes. A release sets variables in
 * `.env`, and a second file has what only Tendril needs.
 */

import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ApplicationView } from '../../../src/services/applications/core/view-schema.ts';
import { MOSQUITTO_DATA } from '../../rig/mosquitto-image.ts';
import { POSTGRES_DATA } from '../../rig/postgres-image.ts';
import type { BadRelease, ShopSettings } from './application.ts';
import { BROKER_LABEL, type ShopChain } from './chain.ts';
import { HANGING_UPDATE, MEMBERS, type ShopService } from './layout.ts';
import { HOST_FOLDERS } from './machine.ts';

export type Releases = Readonly<Record<ShopService, number>>;

export const COMPOSE_FILES = ['compose.yaml', 'tendril.yaml'];

/** The variables that make each service crash. */
const CRASHES: Readonly<Partial<Record<ShopService, object>>> = {
  db: { DB_BROKEN: 'yes', DB_SETTING: 'shared_bufers' },
  mqtt: { MQTT_BROKEN: 'yes', MQTT_CONFIG: '/missing.conf' },
  till: { TILL_BROKEN: 'yes' },
};

export class ComposeProject {
  backupSchedule: string | undefined;
  /** The `publish` of the till, if it has routes. */
  routes: readonly object[] | undefined;
  /** If set, a release is not applied. This gets the project's files, relative to `folder`. */
  commit: ((folder: string, paths: readonly string[]) => void) | undefined;
  readonly #chain: ShopChain;
  readonly #init: ShopSettings & { readonly folder: string; readonly evidence: string };
  /** The releases in each good version of the application. */
  readonly #versions = new Map<number, Releases>();

  constructor(
    chain: ShopChain,
    init: ShopSettings & { readonly folder: string; readonly evidence: string },
  ) {
    this.#chain = chain;
    this.#init = init;
  }

  async apply(releases: Releases, bad?: { service: ShopService; defect: BadRelease }) {
    const { evidence, folder, maxParallel, storage } = this.#init;
    const variables = {
      ...Object.fromEntries(MEMBERS.map((one) => [`${one.toUpperCase()}_RELEASE`, releases[one]])),
      DB_DATA: this.#mountOf('db', POSTGRES_DATA),
      MQTT_DATA: this.#mountOf('mqtt', MOSQUITTO_DATA),
      EVIDENCE: evidence,
      ...(!this.#chain.hasDocker && { TILL_IMAGE: `till:${releases.till}` }),
      ...(bad?.defect === 'crashes' && CRASHES[bad.service]),
    };
    const labelsOf = (service: ShopService) => ({
      ...(service === 'mqtt' && { [BROKER_LABEL]: 'yes' }),
      ...(bad?.defect === 'fits nowhere' && bad.service === service && { disk: 'sdd' }),
    });
    const defaults = {
      update: { maxParallel, provenAfter: '1s' },
      restart: { backoff: '100ms', maxBackoff: '1s' },
    };
    // The services have neither ports nor health checks, so each is ready once it has started. On
    // a busy machine, a program needs several seconds to reach its crash.
    const updateOf = (service: ShopService) =>
      bad?.service === service ? { provenAfter: '60s' } : undefined;
    const services = MEMBERS.map((one) => {
      const publish = one === 'till' ? this.routes : undefined;
      const isHanging = bad?.service === one && bad.defect === 'hangs';
      const update = isHanging ? HANGING_UPDATE : updateOf(one);
      const fields = { placement: { labels: labelsOf(one) }, update, publish };
      const healthcheck = isHanging ? { test: ['CMD', 'false'] } : undefined;
      return [one, { 'x-tendril': fields, expose: publish && [8080], healthcheck }];
    });
    const backup = { schedule: this.backupSchedule, hostFolders: storage.db === 'host folder' };
    const extension = {
      'x-tendril': { secret: 'payment', backup, defaults },
      services: Object.fromEntries(services),
    };
    const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`);
    await cp(join(import.meta.dirname, 'project'), folder, { recursive: true });
    await writeFile(join(folder, '.env'), lines.join(''));
    await writeFile(join(folder, 'tendril.yaml'), JSON.stringify(extension).split('$').join('$$'));
    if (this.commit) {
      const payloads = MEMBERS.map((one) => `${one}-${releases[one]}/payload`);
      const program = `till-${releases.till}/till.py`;
      return this.commit(folder, [...COMPOSE_FILES, '.env', 'sales.sql', program, ...payloads]);
    }
    const files = COMPOSE_FILES.flatMap((name) => ['-f', join(folder, name)]);
    await this.#chain.tendril('apply', ...files, '--per-site');
    if (!bad) this.#versions.set((await this.#read()).version, { ...releases });
  }

  /** The versions that have worked, oldest first. */
  async listWorking(): Promise<{ readonly version: number; readonly releases: Releases }[]> {
    return (await this.#read()).versions.flatMap(({ cause, outcome, version }) => {
      const releases = cause === 'apply' && outcome === 'worked' && this.#versions.get(version);
      return releases ? { version, releases } : [];
    });
  }

  async #read(): Promise<ApplicationView> {
    const [view] = await this.#chain.list<ApplicationView>('applications');
    if (!view) throw new Error('the root has no application');
    return view;
  }

  /**
   * With the image's `VOLUME`, a folder of the project is at a path that the program does not use.
   */
  #mountOf(service: 'db' | 'mqtt', path: string): string {
    return {
      volume: `data:${path}`,
      'host folder': `${HOST_FOLDERS}/${service}:${path}`,
      'image volume': `./${service}-scratch:/scratch`,
    }[this.#init.storage[service]];
  }
}
