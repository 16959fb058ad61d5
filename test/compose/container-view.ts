/**
 * Reads containers from the engine, without the details that depend on the machine, on the run, or
 * on the tool that created them. The README lists what is left out, and why.
 */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { buffer } from 'node:stream/consumers';

type Fields = Readonly<Record<string, unknown>>;
type StringMap = Readonly<Record<string, string>>;

export interface ProbeContainer {
  readonly Id: string;
  readonly Labels: StringMap;
}

export interface ProbeView {
  /** `running`, `exited with CODE`, or another state of the engine. */
  readonly state: string;
  /** What the latest run of the program printed. */
  readonly output: readonly string[];
  /** The fields of `docker inspect` that do not have their default value. */
  readonly engine: Fields;
}

export interface ProbeObservation {
  readonly view: ProbeView;
  /** Changes whenever the container is restarted or replaced. */
  readonly runId: string;
}

interface Inspection {
  readonly Id: string;
  readonly Path: string;
  readonly Args: readonly string[];
  readonly State: { Status: string; ExitCode: number; StartedAt: string };
  readonly Config: Fields & {
    Image: string;
    Hostname: string;
    Tty: boolean;
    Labels: StringMap;
    Env: string[] | null;
  };
  readonly HostConfig: Fields & {
    NetworkMode: string;
    CapAdd: string[] | null;
    CapDrop: string[] | null;
    PortBindings: Record<string, { HostIp: string; HostPort: string }[]> | null;
  };
}

/** The line with which `bin/probe` ends its output. */
export const LAST_LINE = 'done';

const CONFIG_FIELDS = 'Domainname OpenStdin StopSignal Tty User WorkingDir'.split(' ');
const HOST_FIELDS = [
  'CpuShares CpusetCpus DeviceCgroupRules Devices Dns DnsOptions DnsSearch ExtraHosts GroupAdd',
  'Init IpcMode Memory NanoCpus PidMode PidsLimit Privileged ReadonlyRootfs Runtime SecurityOpt',
  'ShmSize UTSMode Ulimits UsernsMode',
].flatMap((line) => line.split(' '));
const DEFAULTS: Fields = { IpcMode: 'private', Runtime: 'runc', ShmSize: 64 * 2 ** 20 };
const UNORDERED = ['Env', 'ExtraHosts', 'Ulimits'];
/** Cases publish on these ports. Any other port was chosen by the engine or by Tendril. */
const FIXED_PORT = /^18\d{3}$/;

export interface ContainerObserver {
  list(): Promise<ProbeContainer[]>;
  /** `extraFields` are fields of `HostConfig` that only this container's case compares. */
  observe(id: string, extraFields: readonly string[]): Promise<ProbeObservation>;
}

export function observeEngine(socketPath: string): ContainerObserver {
  return {
    list: async () => JSON.parse(String(await request(socketPath, '/containers/json?all=true'))),
    observe: (id, extraFields) => observeContainer(socketPath, id, extraFields),
  };
}

async function observeContainer(
  socketPath: string,
  id: string,
  extraFields: readonly string[],
): Promise<ProbeObservation> {
  const path = `/containers/${id}`;
  const found: Inspection = JSON.parse(String(await request(socketPath, `${path}/json`)));
  const log = await request(socketPath, `${path}/logs?stdout=true&stderr=true`);
  const { ExitCode, StartedAt, Status } = found.State;
  return {
    runId: `${id} ${StartedAt}`,
    view: {
      state: Status === 'exited' ? `exited with ${ExitCode}` : Status,
      output: latestRunOf(found.Config.Tty ? String(log) : demultiplex(log)),
      engine: engineFieldsOf(found, extraFields),
    },
  };
}

export function engineFieldsOf(
  found: Omit<Inspection, 'State'>,
  extraFields: readonly string[],
): Fields {
  const { Config, HostConfig } = found;
  const [network = ''] = HostConfig.NetworkMode.split(':');
  const sharesNetwork = ['host', 'container'].includes(network);
  const isGenerated = sharesNetwork || HostConfig.UTSMode || found.Id.startsWith(Config.Hostname);
  const capabilities = (names: string[] | null) =>
    (names ?? []).map((name) => name.replace(/^CAP_/, '')).sort();
  const pick = (from: Fields, names: readonly string[]) =>
    Object.fromEntries(names.map((name) => [name, from[name]]));
  const fields = {
    ...pick(Config, CONFIG_FIELDS),
    ...pick(HostConfig, [...HOST_FIELDS, ...extraFields]),
    Image: Config.Image.startsWith('probe') ? Config.Image : 'built',
    // An entry without a value sets no variable.
    Env: Config.Env?.filter((entry) => entry.includes('=')),
    Command: [found.Path, ...found.Args],
    Hostname: isGenerated ? null : Config.Hostname,
    Labels: Object.fromEntries(
      Object.entries(Config.Labels).filter(([key]) => !/^(com\.docker|tendril)\./.test(key)),
    ),
    NetworkMode: sharesNetwork || network === 'none' ? network : null,
    CapAdd: capabilities(HostConfig.CapAdd),
    CapDrop: capabilities(HostConfig.CapDrop).filter((one) => !['MKNOD', 'NET_RAW'].includes(one)),
    Sysctls: Object.fromEntries(
      Object.entries(HostConfig.Sysctls ?? {}).filter(
        (one) => one.join('=') !== 'net.ipv4.ip_forward=0',
      ),
    ),
    Ports: portsOf(found),
  };
  return Object.fromEntries(
    Object.entries(fields)
      .filter(([name, value]) => !isEmpty(value) && value !== DEFAULTS[name])
      .map(([name, value]) => [name, UNORDERED.includes(name) ? sorted(value) : value]),
  );
}

/** Omits the loopback ports through which Tendril reaches a port that is only in `expose`. */
function portsOf({ HostConfig }: Pick<Inspection, 'HostConfig'>): string[] {
  return Object.entries(HostConfig.PortBindings ?? {})
    .flatMap(([inside, bindings]) =>
      bindings.map(({ HostIp, HostPort }) => {
        const port = FIXED_PORT.test(HostPort) ? HostPort : 'any';
        return `${HostIp || '0.0.0.0'}:${port} to ${inside}`;
      }),
    )
    .filter((port) => !port.startsWith('127.0.0.1:any '))
    .sort();
}

function isEmpty(value: unknown): boolean {
  return !value || (typeof value === 'object' && Object.keys(value).length === 0);
}

function sorted(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  return value.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
}

/** A restarted container keeps its log and a replaced one does not, so drop the earlier runs. */
export function latestRunOf(log: string): string[] {
  const lines = log === '' ? [] : log.trimEnd().split(/\r?\n/);
  return lines.slice(lines.slice(0, -1).lastIndexOf(LAST_LINE) + 1);
}

/** Without a terminal, each chunk of the log has an 8-byte header that ends with its length. */
function demultiplex(log: Buffer): string {
  const chunks: Buffer[] = [];
  for (let at = 0; at < log.length;) {
    const end = at + 8 + log.readUInt32BE(at + 4);
    chunks.push(log.subarray(at + 8, end));
    at = end;
  }
  return String(Buffer.concat(chunks));
}

/** Uses the API, because starting `docker` for every poll would take most of the test's time. */
async function request(socketPath: string, path: string): Promise<Buffer> {
  const response: IncomingMessage = (await once(get({ socketPath, path }), 'response'))[0];
  const body = await buffer(response);
  if (response.statusCode !== 200) throw new Error(`GET ${path}: ${body}`);
  return body;
}
