/**
 * Watches the processes of all boxes through `/proc`, without asking Tendril or Docker. It reports
 * two writers of the same data (property 1) and stops that the journey did not cause (property 2).
 */

import { readdirSync, readFileSync } from 'node:fs';
import { INSTANCE_LABEL } from '../../../src/adapters/docker/container-config.ts';
import { COMMANDS } from './application.ts';
import type { ShopChain } from './chain.ts';
import {
  BOXES,
  type BoxName,
  isStateful,
  SERVICES,
  type ShopFormat,
  type ShopName,
  type ShopService,
  SITES,
} from './layout.ts';
import type { Timeline } from './timeline.ts';

const SCAN_INTERVAL_MS = 200;

/** The main process of an instance of a release that works. */
export interface ServiceProcess {
  readonly site: ShopName;
  readonly box: BoxName;
  /** In the PID namespace of its box. */
  readonly pid: number;
  readonly service: ShopService;
  readonly release: number;
  /** The id of its instance at its site. A restarted program keeps it. */
  readonly instance: string;
  /** A till's payment key and tax rate. */
  readonly settings: readonly string[];
}

export type StopPermit = (process: ServiceProcess) => boolean;

export class Monitor {
  readonly #chain: ShopChain;
  readonly #timeline: Timeline;
  readonly #format: ShopFormat;
  #processes: readonly ServiceProcess[] = [];
  readonly #history: ServiceProcess[] = [];
  #permits: StopPermit[] = [];
  readonly #timer = setInterval(() => this.scan(), SCAN_INTERVAL_MS);

  constructor(chain: ShopChain, timeline: Timeline, format: ShopFormat) {
    this.#format = format;
    this.#chain = chain;
    this.#timeline = timeline;
  }

  /** The processes of the last scan that have all of these properties. */
  find(filter: Partial<ServiceProcess> = {}): ServiceProcess[] {
    const wanted = Object.entries(filter) as [keyof ServiceProcess, unknown][];
    return this.#processes.filter((one) => wanted.every(([key, value]) => one[key] === value));
  }

  /** The ids of all instances of a service so far, including those on a box without power. */
  listInstances(service: ShopService): string[] {
    this.scan();
    return this.#history.filter((one) => one.service === service).map(({ instance }) => instance);
  }

  /** How many processes of the service have started at the site so far. */
  countStarts(site: ShopName, service: ShopService): number {
    this.scan();
    return this.#history.filter((one) => one.site === site && one.service === service).length;
  }

  /** Accepts the stop of matching processes, until the round ends. */
  permit(permit: StopPermit): void {
    this.#permits.push(permit);
  }

  revokePermits(): void {
    this.scan();
    this.#permits = [];
  }

  scan(): void {
    const before = this.#processes;
    const now = SITES.flatMap((site) => BOXES[site].flatMap((box) => this.#scanBox(site, box)));
    this.#processes = now;
    for (const one of before) if (!now.includes(one)) this.#checkStop(one);
    for (const one of now) if (!before.includes(one)) this.#checkStart(one);
  }

  close(): void {
    clearInterval(this.#timer);
  }

  #scanBox(site: ShopName, box: BoxName): ServiceProcess[] {
    const { dockerDataRoot = '', root } = this.#chain.findBox(box) ?? {};
    if (!root) return [];
    const known = this.find({ box });
    return listPids(root).flatMap((pid) => {
      const found = known.find((one) => one.pid === pid);
      // A zombie has no command line.
      if (found) return readProcess(root, pid, 'cmdline') === '' ? [] : [found];
      const identity = identify(root, pid, dockerDataRoot);
      return identity ? [{ site, box, pid, ...identity }] : [];
    });
  }

  #checkStart(started: ServiceProcess): void {
    const { box, service, settings, site } = started;
    this.#timeline.note(`  started ${describeProcess(started)}`);
    this.#history.push(started);
    if (service === 'till' && settings.filter((one) => one.includes(`@${site}@`)).length !== 2)
      this.#timeline.reportViolation(`property 4: the till at ${site} has [${settings}]`);
    if (!isStateful(service, this.#format)) return;
    const home = this.#history.find((one) => one.site === site && one.service === service)?.box;
    if (home !== box)
      this.#timeline.reportViolation(`property 1: ${service} left its data on ${home} for ${box}`);
    if (this.find({ site, service }).length > 1)
      this.#timeline.reportViolation(`property 1: two instances of ${service} run at ${site}`);
  }

  #checkStop(stopped: ServiceProcess): void {
    const { box, service, site } = stopped;
    this.#timeline.note(`  stopped ${describeProcess(stopped)}`);
    if (!this.#chain.findBox(box)?.root) return;
    if (this.#permits.some((permits) => permits(stopped))) return;
    // A site with two boxes replaces the till of an offline box, and later stops one of the two.
    const isSurplus = BOXES[site].length > 1 && this.find({ site, service }).length > 0;
    if (isSurplus && !isStateful(service, this.#format)) return;
    this.#timeline.reportViolation(
      `property 2: ${describeProcess(stopped)} stopped without an update or a request`,
    );
  }
}

export function describeProcess({ box, instance, release, service }: ServiceProcess): string {
  return `${service} release ${release} on ${box} (${instance})`;
}

function identify(
  root: string,
  pid: number,
  dockerDataRoot: string,
): Pick<ServiceProcess, 'service' | 'release' | 'instance' | 'settings'> | null {
  const commandLine = readProcess(root, pid, 'cmdline');
  const service = SERVICES.find((name) => commandLine === `${COMMANDS[name].join('\0')}\0`);
  if (service === undefined) return null;
  // A new backend of Postgres briefly has the server's command line. Only the server is process 1.
  if (service === 'db' && !/^NSpid:.*\t1$/m.test(readProcess(root, pid, 'status'))) return null;
  const variables = readProcess(root, pid, 'environ').split('\0');
  const env = new Map(variables.map((one) => [one.split('=')[0], one.split('=')[1]]));
  const instance = env.get('TENDRIL_INSTANCE') ?? readInstanceId(root, pid, dockerDataRoot);
  if (instance === undefined || !env.has('RELEASE') || env.get('BROKEN')) return null;
  const settings = ['PAYMENT_KEY', 'VAT'].flatMap((name) => env.get(name) ?? []);
  return { service, release: Number(env.get('RELEASE')), instance, settings };
}

/** A container from a Compose file gets no variables from Tendril, but its mounts identify it. */
function readInstanceId(root: string, pid: number, dockerDataRoot: string): string | undefined {
  const mounts = readProcess(root, pid, 'mountinfo');
  const [, id] = /\/containers\/([0-9a-f]{64})\//.exec(mounts) ?? [];
  if (!id) return /\/container\/([^/]+)\/writable\//.exec(mounts)?.[1];
  try {
    const path = `${root}${dockerDataRoot}/containers/${id}/config.v2.json`;
    return JSON.parse(readFileSync(path, 'utf8')).Config.Labels[INSTANCE_LABEL];
  } catch {
    return undefined;
  }
}

function listPids(root: string): number[] {
  try {
    return readdirSync(`${root}/proc`).map(Number).filter(Number.isInteger);
  } catch {
    return []; // the box is rebooting
  }
}

/** Returns an empty string if the process has exited. */
function readProcess(root: string, pid: number, file: string): string {
  try {
    return readFileSync(`${root}/proc/${pid}/${file}`, 'latin1');
  } catch {
    return '';
  }
}
