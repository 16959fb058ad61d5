/** The flags of `tendril up`, and how they become options. */

import { resolve } from 'node:path';
import type { Command } from 'commander';
import { LOG_LEVELS } from '../../adapters/log-lines/logger.ts';
import { OVERLOAD_LIMITS, type OverloadLimits } from '../../core/agent/machine-use.ts';
import { parseDurationMs } from '../../core/base/duration.ts';
import { parsePosition } from '../../core/base/position.ts';
import { parseBytes, parseCores } from '../../core/base/quantity.ts';
import { isServerAddress, parseUrl } from '../../core/base/urls.ts';
import { UPGRADE_KEY_PATTERN } from '../../core/base/versions.ts';
import { CodedError } from '../../core/model/errors.ts';
import { isTrustedLabel } from '../../core/model/labels.ts';
import { DEVICE_KIND_HINT, DEVICE_KIND_PATTERN } from '../../core/model/spec/devices.ts';
import {
  MEASURED_RESOURCES,
  type MeasuredResource,
} from '../../core/model/spec/self-organising.ts';
import {
  PLACEMENT_POLICIES,
  type PlacementPolicyName,
  type Position,
} from '../../core/model/spec/service.ts';
import { parseToken } from '../../core/model/token.ts';
import {
  LEADERSHIP_MODES,
  type LeadershipMode,
  parseReplicaRole,
  REPLICA_ROLES,
  type ReplicaRole,
} from '../../core/model/views/replicas.ts';
import { type DnsFlags, parseDnsFlags } from '../../services/self-organising/node/dns-settings.ts';
import { parsePublicUrl, urlOf } from './listen.ts';
import { type LogFlags, parseLogFlags } from './log-settings.ts';
import { addOidcFlags, type OidcFlags } from './oidc-settings.ts';
import {
  CONTAINER_BACKENDS,
  type ContainerBackend,
  ISOLATIONS,
  type IsolationMode,
} from './profile.ts';
import { DEFAULT_LISTEN, type UpOptions } from './update-profile.ts';

export interface UpFlags extends LogFlags, DnsFlags, OidcFlags {
  readonly dataDir?: string;
  readonly name?: string;
  readonly join?: string;
  readonly tokenFile?: string;
  readonly role?: string;
  readonly leadership?: string;
  readonly parent?: string;
  readonly enrol?: string;
  readonly serialFrom?: string;
  readonly worker: boolean;
  readonly listen?: string;
  readonly advertise?: string[];
  readonly publicUrl?: string;
  readonly broker?: string;
  readonly userPositions?: string;
  readonly policy?: string;
  readonly policyModule?: string | false;
  readonly label?: string[];
  readonly position?: string;
  readonly positionFrom?: string;
  readonly address?: string;
  readonly peerPort?: string;
  readonly peerPublic?: boolean;
  readonly load?: string;
  readonly loadFrom?: string;
  readonly overload?: string;
  readonly device?: string[];
  readonly cpu?: string;
  readonly memory?: string;
  readonly containers?: string;
  readonly isolation?: string;
  readonly shell?: boolean;
  readonly upgradeKey?: string;
  readonly certificateLifetime?: string;
  readonly saveContext: string | boolean;
  readonly logFormat?: string;
  readonly logLevel: string;
}

/** Adds the flags to the command, in the order in which they appear in the help text. */
export function addFlags(command: Command): void {
  addJoinFlags(command.optionsGroup('Start or join:'));
  addPortFlags(command.optionsGroup('Addresses of an orchestrator:'));
  addMachineFlags(command.optionsGroup('Running services:'));
  addReplicaFlags(
    command.optionsGroup('Several replicas of an orchestrator (docs/how-to/replicas.md):'),
  );
  addUserFlags(command.optionsGroup('Routing users to services:'));
  addOidcFlags(command.optionsGroup('Signing in with OpenID Connect (docs/how-to/access.md):'));
  addLogFlags(command.optionsGroup('The log in etcd:'));
  addOutputFlags(command.optionsGroup('Options:'));
}

function addJoinFlags(command: Command): void {
  command
    .option(
      '--data-dir <DIR>',
      'directory for all data (TENDRIL_DATA_DIR; default: /var/lib/tendril, or ~/.local/share/tendril)',
    )
    .option(
      '--name <NAME>',
      'name of the node (default: the host name, with a suffix if that is taken)',
    )
    .option('--join <URL>', 'join this orchestrator as a worker: https://HOST:7443; needs a token')
    .option(
      '--parent <URL>',
      'join this orchestrator as a site or region: https://HOST:7443; needs a token',
    )
    .option(
      '--enrol <URL>',
      'wait at this orchestrator for approval; needs a token (see docs/how-to/enrolment.md)',
    )
    .option('--pair', 'become the second box of a site; needs a token (see docs/how-to/pairs.md)')
    .option(
      '--pair-device <PATH>',
      'with --pair: an empty partition for the mirror (default: a file)',
    )
    .option(
      '--serial-from <FILE>',
      "file with the machine's serial number (default: the firmware's)",
    )
    .option(
      '--token-file <FILE>',
      'file with the token for --join, --parent, --enrol or --pair; or TENDRIL_TOKEN, or --token (visible in `ps`)',
    )
    .option('--no-worker', 'run no services on this node');
}

function addReplicaFlags(command: Command): void {
  command
    .option('--role <ROLE>', 'with --join: become a replica of the orchestrator, voter or learner')
    .option(
      '--leadership <MODE>',
      `for a new orchestrator: ${LEADERSHIP_MODES.join(' or ')} (default: standing)`,
    );
}

function addPortFlags(command: Command): void {
  command
    .option('--listen <HOST:PORT>', `address of the API (default: ${DEFAULT_LISTEN}; port 0: any)`)
    .option(
      '--advertise <NAMES...>',
      'host names and addresses for clients, in order of preference',
    )
    .option(
      '--public-url <URL>',
      'address for nodes, sites and replicas if a router forwards the port: https://HOST:PORT',
    )
    .option('--broker <URL>', 'let nodes and sites connect to this MQTT broker: mqtts://HOST:8883');
}

function addUserFlags(command: Command): void {
  command
    .option(
      '--dns <ADDRESS:PORT>',
      'answer DNS queries for services; the port is unauthenticated (see docs/how-to/self-organising.md)',
    )
    .option('--dns-zone <DOMAIN>', 'with --dns: the domain of the services: SERVICE.DOMAIN')
    .option('--no-dns', 'stop answering DNS queries')
    .option(
      '--user-positions <FILE>',
      'user locations by IP address: an .mmdb city database, or CSV (see docs/how-to/self-organising.md)',
    );
}

function addLogFlags(command: Command): void {
  command
    .option(
      '--log <URL>',
      'keep the log in etcd: etcd://HOST:PORT[,HOST:PORT]/NAME, or etcds:// (see docs/how-to/replicas.md)',
    )
    .option('--log-ca <FILE>', 'with etcds://: CA certificate of etcd (default: the system CAs)')
    .option('--log-cert <FILE>', 'with etcds://: client certificate')
    .option('--log-key <FILE>', 'with etcds://: private key of the client certificate')
    .option('--log-user <NAME>', 'user for etcd')
    .option('--log-password-file <FILE>', 'file with the password of this user');
}

function addMachineFlags(command: Command): void {
  command
    .option(
      '--policy <POLICY>',
      `default placement policy: ${PLACEMENT_POLICIES.join(', ')} (default: spread)`,
    )
    .option(
      '--policy-module <FILE>',
      'your own scheduler, in JavaScript (see docs/how-to/scheduling.md)',
    )
    .option('--no-policy-module', 'stop using the policy module')
    .option('--label <KEY=VALUE...>', 'labels of the node, for placement')
    .option('--position <LAT,LON>', 'position of the machine, in degrees')
    .option(
      '--position-from <FILE>',
      'read the position from a file and reload it on change, for a moving node',
    )
    .option('--address <ADDRESS>', 'address of the instances on this node (default: detected)')
    .option(
      '--peer-port <PORT>',
      "port for direct connections from the site's other nodes; 0 keeps it closed (default: 7444)",
    )
    .option('--peer-public', 'open that port on all addresses, including public ones')
    .option('--no-peer-public', 'open that port only on a private address (default)')
    .option(
      '--load <WEIGHTS>',
      'how to measure load: cpu, memory, or cpu=2,memory=1 (default: cpu)',
    )
    .option('--load-from <FILE>', 'take the load from a JSON file, for experiments')
    .option(
      '--overload <LIMITS>',
      `utilisation above which users of self-organising services are routed elsewhere (default: ${formatOverload(OVERLOAD_LIMITS)})`,
    )
    .option('--cpu <CORES>', 'cores for services (default: all)')
    .option('--memory <SIZE>', 'memory for services, for example 4Gi (default: all)')
    .option(
      '--device <NAME=PATH...>',
      'devices for services, besides the detected ones (see docs/how-to/host-access.md)',
    )
    .option(
      '--containers <BACKEND>',
      'engine, or builtin: without Docker or Podman (default: chosen once; see docs/how-to/containers.md)',
    )
    .option(
      '--isolation <MODE>',
      "required, or optional: services may run as tendril's user (default: required; see docs/explanations/security.md)",
    );
}

function addOutputFlags(command: Command): void {
  command
    .option('--shell', 'allow `tendril node shell` (default, unless --upgrade-key is set)')
    .option('--no-shell', 'forbid `tendril node shell` on this node')
    .option(
      '--upgrade-key <KEY>',
      'accept only upgrades signed with this key, from `tendril upgrade-key show`',
    )
    .option(
      '--certificate-lifetime <TIME>',
      'lifetime of the certificates that this orchestrator issues (default: 90d)',
    )
    .option(
      '--save-context <NAME>',
      'name of the context for the CLI (default: the name of the node)',
    )
    .option('--no-save-context', 'do not write a context')
    .option('--log-format <FORMAT>', 'json or text (default: text on a terminal)')
    .option('--log-level <LEVEL>', LOG_LEVELS.join(', '), 'info');
}

/** Converts the command-line flags into options. Throws `invalid_request` if a flag is invalid. */
export function parseFlags(
  flags: UpFlags,
): Omit<UpOptions, 'directory' | 'token' | 'environmentToken' | 'dockerHost'> {
  return {
    name: flags.name,
    join: ifGiven(flags.join, (text) => refuseToken(text, '--join')),
    role: ifGiven(flags.role, replicaRole),
    leadership: ifGiven(flags.leadership, (text) =>
      oneOf<LeadershipMode>(LEADERSHIP_MODES, text, '--leadership'),
    ),
    parent: ifGiven(flags.parent, (text) => refuseToken(text, '--parent')),
    enrol: ifGiven(flags.enrol, parseEnrolUrl),
    serialFrom: ifGiven(flags.serialFrom, (file) => resolve(file)),
    tokenFile: flags.tokenFile,
    works: flags.worker ? undefined : false,
    listen: flags.listen,
    advertise: checkAdvertised(flags),
    publicUrl: ifGiven(flags.publicUrl, parsePublicUrl),
    broker: flags.broker,
    log: parseLogFlags(flags),
    dns: parseDnsFlags(flags),
    oidcIssuer: flags.oidcIssuer,
    oidcClientId: flags.oidcClientId,
    oidcGroupsClaim: flags.oidcGroupsClaim,
    userPositions: ifGiven(flags.userPositions, (file) => resolve(file)),
    policy: ifGiven(flags.policy, (text) =>
      oneOf<PlacementPolicyName>(PLACEMENT_POLICIES, text, '--policy'),
    ),
    policyModule: ifGiven(flags.policyModule, (file) => (file === false ? null : resolve(file))),
    labels: ifGiven(flags.label, parseLabels),
    position: ifGiven(flags.position, readPosition),
    positionFrom: ifGiven(flags.positionFrom, (file) => resolve(file)),
    address: flags.address,
    peerPort: ifGiven(flags.peerPort, parsePeerPort),
    isPeerPortPublic: flags.peerPublic,
    load: ifGiven(flags.load, parseLoad),
    loadFrom: ifGiven(flags.loadFrom, (file) => resolve(file)),
    overload: ifGiven(flags.overload, parseOverload),
    devices: flags.device?.map(parseDevice),
    cpu: ifGiven(flags.cpu, (text) => amount(parseCores, text, '--cpu')),
    memory: ifGiven(flags.memory, (text) => amount(parseBytes, text, '--memory')),
    shell: flags.shell,
    upgradeKey: ifGiven(flags.upgradeKey, parseUpgradeKey),
    containers: ifGiven(flags.containers, (text) =>
      oneOf<ContainerBackend>(CONTAINER_BACKENDS, text, '--containers'),
    ),
    isolation: ifGiven(flags.isolation, (text) =>
      oneOf<IsolationMode>(ISOLATIONS, text, '--isolation'),
    ),
    certificateLifetimeMs: ifGiven(flags.certificateLifetime, (text) =>
      amount(parseDurationMs, text, '--certificate-lifetime'),
    ),
  };
}

function ifGiven<F, T>(flag: F | undefined, parse: (flag: F) => T): T | undefined {
  return flag === undefined ? undefined : parse(flag);
}

/**
 * Throws if a token was passed where an address is expected, because later error messages would
 * print it.
 */
function refuseToken(address: string, flag: string): string {
  if (!parseToken(address).ok) return address;
  throw new CodedError(
    'invalid_request',
    `${flag} takes an address such as https://HOST:7443; pass the token with --token-file`,
  );
}

/** Checked here, because a waiting machine retries after every error. */
function parseEnrolUrl(text: string): string {
  const origin = parseUrl(text)?.origin ?? '';
  if (isServerAddress(origin)) return origin;
  throw new CodedError('invalid_request', '--enrol takes an address such as https://HOST:7443');
}

/** Without `--public-url`, the first name becomes this machine's address. */
function checkAdvertised({ advertise, publicUrl }: UpFlags): string[] | undefined {
  const [host] = advertise ?? [];
  if (host === undefined || publicUrl || isServerAddress(urlOf(host, 1))) return advertise;
  const what = `--advertise ${host}: expected an address or a host name in ASCII, without a port`;
  throw new CodedError('invalid_request', what);
}

function replicaRole(text: string): ReplicaRole {
  const role = parseReplicaRole(text);
  if (role === null)
    throw new CodedError(
      'invalid_request',
      `--role ${text}: expected one of ${REPLICA_ROLES.join(', ')}`,
    );
  return role;
}

/** Throws `invalid_request` if the value is not one of `allowed`. */
export function oneOf<T extends string>(allowed: readonly T[], value: string, flag: string): T {
  const found = allowed.find((one) => one === value);
  if (found !== undefined) return found;
  throw new CodedError(
    'invalid_request',
    `${flag} ${value}: expected one of ${allowed.join(', ')}`,
  );
}

function amount(parse: (text: string) => number | null, text: string, flag: string): number {
  const value = parse(text);
  if (value === null || value <= 0)
    throw new CodedError(
      'invalid_request',
      `${flag} ${text}: expected an amount such as 2, 512Mi or 90d`,
    );
  return value;
}

function parseLoad(text: string): { cpu: number; memory: number } {
  const weights = { cpu: 0, memory: 0 };
  for (const part of text.split(',')) {
    const [, name, weight = '1'] = /^(cpu|memory)(?:=(\d+(?:\.\d+)?))?$/.exec(part) ?? [];
    if (name !== 'cpu' && name !== 'memory') throw badLoad(text);
    weights[name] = Number(weight);
  }
  if (weights.cpu + weights.memory <= 0) throw badLoad(text);
  return weights;
}

function badLoad(text: string): CodedError {
  return new CodedError(
    'invalid_request',
    `--load ${text}: expected cpu, memory, or weights such as cpu=2,memory=1`,
  );
}

function formatOverload(limits: OverloadLimits): string {
  return MEASURED_RESOURCES.map((resource) => `${resource}=${limits[resource]}%`).join(',');
}

function parseOverload(text: string): Partial<OverloadLimits> {
  const limits: Partial<Record<MeasuredResource, number>> = {};
  for (const part of text.split(',')) {
    const [, name, percent] = /^(\w+)=(\d{1,3})%?$/.exec(part) ?? [];
    const resource = MEASURED_RESOURCES.find((one) => one === name);
    if (resource === undefined || Number(percent) < 1 || Number(percent) > 100)
      throw new CodedError(
        'invalid_request',
        `--overload ${text}: expected limits such as ${formatOverload(OVERLOAD_LIMITS)}`,
      );
    limits[resource] = Number(percent);
  }
  return limits;
}

function parsePeerPort(text: string): number {
  if (/^\d{1,5}$/.test(text) && Number(text) < 65_536) return Number(text);
  throw new CodedError('invalid_request', `--peer-port ${text}: expected a port such as 7444`);
}

function parseLabels(pairs: readonly string[]): Record<string, string> {
  const labels: Record<string, string> = {};
  for (const pair of pairs) {
    const separator = pair.indexOf('=');
    if (separator < 1)
      throw new CodedError('invalid_request', `--label ${pair}: expected KEY=VALUE`);
    if (isTrustedLabel(pair))
      throw new CodedError(
        'invalid_request',
        `--label ${pair}: a node cannot claim this label; set it with tendril node label`,
      );
    labels[pair.slice(0, separator)] = pair.slice(separator + 1);
  }
  return labels;
}

function parseDevice(text: string): { kind: string; path: string } {
  const [, kind = '', path = ''] = /^([^=]*)=(\/.+)$/.exec(text) ?? [];
  if (DEVICE_KIND_PATTERN.test(kind)) return { kind, path };
  throw new CodedError(
    'invalid_request',
    `--device ${text}: expected NAME=PATH such as gps=/dev/ttyACM0, where NAME is ${DEVICE_KIND_HINT}`,
  );
}

function readPosition(text: string): Position {
  const position = parsePosition(text);
  if (position) return position;
  throw new CodedError(
    'invalid_request',
    `--position ${text}: expected LATITUDE,LONGITUDE such as 48.25,11.65`,
  );
}

function parseUpgradeKey(text: string): string {
  if (UPGRADE_KEY_PATTERN.test(text)) return text;
  throw new CodedError(
    'invalid_request',
    '--upgrade-key needs the public key that `tendril upgrade-key show FILE` prints',
  );
}
