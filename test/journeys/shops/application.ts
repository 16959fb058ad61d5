/** What the operator declares: the services and their releases, the Sites and the nightly task. */

import { randomBytes } from 'node:crypto';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MOSQUITTO_DATA } from '../../rig/mosquitto-image.ts';
import { POSTGRES_DATA } from '../../rig/postgres-image.ts';
import { BROKER_LABEL, type ShopChain } from './chain.ts';
import { ComposeProject } from './compose-project.ts';
import {
  HANGING_UPDATE,
  HEAD_OFFICE,
  isMember,
  LEDGER,
  MEMBERS,
  type ShopFormat,
  type ShopName,
  type ShopService,
  SITES,
  type StorageKind,
} from './layout.ts';
import { HOST_FOLDERS } from './machine.ts';
import { TillImage } from './till-image.ts';

const METERED = { link: 'metered', downloadRate: '20Mi', monthlyBudget: '1Gi' };

const URGENT_PRIORITY = 100;

/** Each release has an artifact of this size, which takes several seconds on a slow link. */
export const PAYLOAD_BYTES = 256 * 1024;

export interface ShopSettings {
  readonly format: ShopFormat;
  readonly storage: Readonly<Record<'db' | 'mqtt', StorageKind>>;
  /** How many sites update at once. */
  readonly maxParallel: number;
}

/**
 * `crashes`: the program exits at once. `hangs`: it never passes its readiness check. `fits
 * nowhere`: no node has a label that it needs.
 */
export type BadRelease = 'crashes' | 'hangs' | 'fits nowhere';

/** While this file is in the evidence folder, the nightly task does not finish. */
export const HOLD_FILE = 'hold-nightly';

/** Matches a shop's secret or value, and captures the shop. */
export const SETTING_PATTERN = '(key|vat)@([a-z]+)@';

export class Application {
  /** The release of each service that all sites should converge to. */
  wanted: Record<ShopService, number> = { db: 0, mqtt: 0, till: 0, reports: 0 };
  /** The services for which a bad release was applied, or a site was rolled back. */
  readonly rolledBack = new Set<ShopService>();
  /** If set, each Site is declared with the serial number of its box. */
  serialOf: ((site: ShopName) => string) | undefined;
  readonly format: ShopFormat;
  readonly project: ComposeProject;
  /** Holds the till's program if it runs in a container on boxes without Docker. */
  readonly tillImage: TillImage;
  readonly #editions: Record<ShopName, number> = { ulm: 1, graz: 1, jena: 1 };
  readonly #schedules: Partial<Record<ShopName, object>> = {};
  readonly #chain: ShopChain;
  readonly #init: ShopSettings & { readonly folder: string; readonly evidence: string };
  #releases = 0;
  #routes: readonly object[] | undefined;

  constructor(
    chain: ShopChain,
    init: ShopSettings & { readonly folder: string; readonly evidence: string },
  ) {
    this.#chain = chain;
    this.#init = init;
    this.format = init.format;
    this.project = new ComposeProject(chain, init);
    this.tillImage = new TillImage(join(init.folder, 'till-image'));
  }

  /** Applies a new release. It becomes the wanted one unless it has a defect. */
  async release(service: ShopService, defect?: BadRelease): Promise<void> {
    const release = ++this.#releases;
    const folder = this.#pathOf(service, release);
    await mkdir(folder, { recursive: true });
    const isImage = service === 'till' && this.format === 'compose' && !this.#chain.hasDocker;
    await writeFile(join(folder, 'payload'), randomBytes(isImage ? 0 : PAYLOAD_BYTES));
    if (isImage) {
      const archive = await this.tillImage.build(release, defect === 'crashes');
      await this.#chain.tendril('image', 'push', `till:${release}`, '--archive', archive);
    } else if (service === 'till')
      await copyFile(join(import.meta.dirname, 'till.py'), join(folder, 'till.py'));
    if (defect) this.rolledBack.add(service);
    if (isMember(service, this.format)) {
      if (!defect) this.wanted[service] = release;
      const releases = { ...this.wanted, [service]: release };
      // The project is first applied once all of its services have a release.
      if (MEMBERS.every((one) => releases[one] > 0))
        await this.project.apply(releases, defect && { service, defect });
      return;
    }
    const spec = this.#specOf(service, release, defect);
    await writeFile(`${folder}.json`, manifestOf('Service', service, spec));
    await this.#chain.tendril('artifact', 'put', `${service}-${release}`, folder);
    if (!defect) this.wanted[service] = release;
    await this.#chain.tendril('apply', '-f', `${folder}.json`);
  }

  /** Applies the manifest of the wanted release again. */
  async reapply(service: ShopService): Promise<void> {
    if (isMember(service, this.format)) await this.project.apply(this.wanted);
    else
      await this.#chain.tendril(
        'apply',
        '-f',
        `${this.#pathOf(service, this.wanted[service])}.json`,
      );
  }

  /** Declares each Site with its value and its secret, and the nightly task. */
  declare(): Promise<void> {
    const { evidence } = this.#init;
    const script = `echo >> ${evidence}/$SHOP.nightly
while [ -e ${evidence}/${HOLD_FILE} ]; do sleep 0.2; done
echo "closed the books of $SHOP"`;
    const nightly = manifestOf('Task', 'nightly', {
      runtime: 'process',
      command: ['sh', '-c', `umask 0; ${script}`],
      env: { SHOP: `\${site.name}` },
      parallel: 'per-site',
      // On 29 February, so that only the journey starts it.
      schedule: { cron: '0 3 29 2 *' },
      retries: 3,
      retryAfter: '100ms',
    });
    const namespace = manifestOf('Namespace', 'default', { maxPriority: URGENT_PRIORITY });
    const sites = SITES.flatMap((site) => this.#manifestsOf(site));
    return this.#apply('sites', [namespace, ...sites, nightly]);
  }

  /** Gives the root a store in S3, and has each site snapshot the Compose project every minute. */
  async scheduleBackups(s3: object): Promise<void> {
    await this.#apply('store', [manifestOf('BackupStore', 'default', { s3 })]);
    this.project.backupSchedule = '* * * * *';
    await this.project.apply(this.wanted);
  }

  /** Applies a CertificateIssuer. The next release of the till gets these routes. */
  prepareRoutes(issuer: object, routes: readonly object[]): Promise<void> {
    this.#routes = this.project.routes = routes;
    return this.#apply('issuer', [JSON.stringify(issuer)]);
  }

  /** Applies a service of which only one fits on the site's first box, beside the shop. */
  applyLarge(name: LargeService, site: ShopName): Promise<void> {
    const manifest = manifestOf('Service', name, {
      runtime: 'process',
      command: largeCommandOf(name),
      priority: name === 'urgent' ? URGENT_PRIORITY : 0,
      placement: { site, node: site },
      resources: { memory: '2200Mi' },
    });
    return this.#apply(name, [manifest]);
  }

  /** Applies a service that numbers entries in its volume, and reports each once it is durable. */
  applyLedger(site: ShopName): Promise<void> {
    const script = `umask 0; while sleep 0.3; do
  echo >>data/entries; sync data/entries data
  wc -l <data/entries >>${this.#init.evidence}/${site}.ledger
done`;
    const manifest = manifestOf('Service', LEDGER, {
      runtime: 'process',
      command: ['sh', '-ec', script],
      placement: { site },
      volumes: [{ name: 'data', path: 'data' }],
      update: { provenAfter: '1s' },
    });
    return this.#apply(LEDGER, [manifest]);
  }

  /** Gives one shop a new payment key and a new tax rate. */
  changeSettings(site: ShopName): Promise<void> {
    this.#editions[site] += 1;
    return this.#apply(site, this.#manifestsOf(site));
  }

  /** Declares the time zone and the maintenance windows of these shops. */
  scheduleMaintenance(schedules: Partial<Record<ShopName, object>>): Promise<void> {
    Object.assign(this.#schedules, schedules);
    return this.#apply(
      'sites',
      SITES.flatMap((site) => this.#manifestsOf(site)),
    );
  }

  /** Lets developers mount the folder of the tills' receipts. */
  allowEvidenceMount(): Promise<void> {
    const allow = { mounts: [{ path: this.#init.evidence }] };
    return this.#apply('namespace', [manifestOf('Namespace', 'default', { allow })]);
  }

  /** The secret and the value that are declared for the shop. */
  settingsOf(site: ShopName): readonly [key: string, vat: string] {
    const edition = this.#editions[site];
    return [`key@${site}@${edition}`, `vat@${site}@${edition}`];
  }

  #manifestsOf(site: ShopName): string[] {
    const [PAYMENT_KEY, VAT] = this.settingsOf(site);
    const tomorrow = new Date(Date.now() + 86_400_000).toISOString().slice(0, 10);
    const enrol = this.serialOf && { serial: this.serialOf(site), until: tomorrow };
    const spec = {
      values: { SHOP: site, VAT },
      enrol,
      ...(site === 'ulm' && METERED),
      ...this.#schedules[site],
    };
    return [
      manifestOf('Site', site, spec, { shop: site }),
      manifestOf('Secret', `payment-${site}`, { provides: 'payment', site, data: { PAYMENT_KEY } }),
    ];
  }

  async #apply(name: string, manifests: readonly string[]): Promise<void> {
    const path = join(this.#init.folder, `${name}.yaml`);
    await writeFile(path, manifests.join('\n---\n'));
    await this.#chain.tendril('apply', '-f', path);
  }

  #pathOf(service: ShopService, release: number): string {
    return join(this.#init.folder, `${service}-${release}`);
  }

  #specOf(service: ShopService, release: number, defect?: BadRelease): object {
    const { evidence, maxParallel, storage } = this.#init;
    const isBroken = defect === 'crashes';
    return {
      replicas: 'per-site',
      ...PROGRAMS[service](isBroken, storage),
      publish: service === 'till' ? this.#routes : undefined,
      env: {
        RELEASE: String(release),
        ...(isBroken && { BROKEN: 'yes' }),
        ...(service === 'db' && { POSTGRES_HOST_AUTH_METHOD: 'trust' }),
        ...(service === 'till' && {
          SHOP: `\${site.name}`,
          VAT: `\${site.values.VAT}`,
          EVIDENCE: evidence,
        }),
      },
      artifacts: [
        { name: `${service}-${release}`, path: service in storage ? '/release' : 'release' },
      ],
      placement: {
        ...(service === 'reports' && { site: HEAD_OFFICE }),
        labels: {
          ...(service === 'mqtt' && { [BROKER_LABEL]: 'yes' }),
          ...(defect === 'fits nowhere' && { disk: 'sdd' }),
        },
      },
      // For a container this is a limit, and the default would slow down Postgres.
      // With cgroup v1, a container cannot start with a higher limit than its box has.
      resources: { cpu: Math.min(1, this.#chain.cores ?? 1) },
      health: defect === 'hangs' ? { readiness: { command: ['false'] } } : undefined,
      update: { maxParallel, provenAfter: '1s', ...(defect === 'hangs' && HANGING_UPDATE) },
      restart: { backoff: '100ms', maxBackoff: '1s' },
    };
  }
}

/** The command line of each service's main process, by which the monitor finds it. */
export const COMMANDS: Readonly<Record<ShopService, readonly string[]>> = {
  db: ['postgres', '-c', 'shared_buffers=16MB'],
  mqtt: ['mosquitto', '-c', '/mosquitto/config/mosquitto.conf'],
  till: ['/usr/bin/python3', 'release/till.py'],
  reports: ['/usr/bin/sleep', 'infinity'],
};

export type LargeService = 'batch' | 'urgent';

export function largeCommandOf(name: LargeService): readonly string[] {
  return ['/usr/bin/sleep', name === 'batch' ? '1d' : '2d'];
}

function manifestOf(kind: string, name: string, spec: object, labels?: object): string {
  return JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name, labels }, spec });
}

type ProgramFields = (isBroken: boolean, storage: ShopSettings['storage']) => object;

const PROGRAMS: Readonly<Record<ShopService, ProgramFields>> = {
  till: () => ({
    runtime: 'process',
    command: COMMANDS.till,
    ports: [{ name: 'http' }],
    uses: [{ service: 'db' }, { service: 'mqtt' }],
    secrets: [{ name: 'payment' }],
  }),
  reports: (isBroken) => ({
    runtime: 'process',
    command: isBroken ? ['/usr/bin/false'] : COMMANDS.reports,
    replicas: 1,
    volumes: [{ name: 'data', path: 'data' }],
  }),
  db: (isBroken, storage) => ({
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
    ...storageFields(storage.db, 'db', POSTGRES_DATA),
  }),
  mqtt: (isBroken, storage) => ({
    runtime: 'container',
    image: 'localhost/mosquitto:test',
    command: isBroken ? ['mosquitto', '-c', '/missing.conf'] : COMMANDS.mqtt,
    ports: [{ name: 'mqtt', containerPort: 1883 }],
    ...storageFields(storage.mqtt, 'mqtt', MOSQUITTO_DATA),
  }),
};

function storageFields(storage: StorageKind, service: ShopService, path: string): object {
  return {
    volume: { volumes: [{ name: 'data', path }] },
    'host folder': {
      mounts: [{ source: `${HOST_FOLDERS}/${service}`, target: path }],
      backup: { hostFolders: true },
    },
    'image volume': {},
  }[storage];
}
