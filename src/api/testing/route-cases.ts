/**
 * One request for each route of the API, with the roles that may send it. The roles are written
 * out, so that the table does not repeat a mistake in the permissions. A new route needs a row.
 */
import { createHash } from 'node:crypto';
import { KINDS, kindNamed } from '../../core/kinds/registry.ts';
import { WATCH_KINDS } from '../schemas.ts';

/** Operator, developer and viewer are bound to one namespace. `unbound` has no role. */
export const USERS = ['admin', 'provider', 'operator', 'developer', 'viewer', 'unbound'] as const;
export type UserName = (typeof USERS)[number];

/** A service, an object and a resource of each kind, all with one name. */
export interface Subject {
  readonly namespace: string;
  readonly name: string;
  /** The id of the service's instance, if a real orchestrator has chosen it. */
  readonly instance?: string | undefined;
}

export interface RouteRequest {
  readonly method: string;
  readonly path: string;
  /** A text is sent as a piece of a blob, and all else as JSON. */
  readonly body?: unknown;
}

export interface RouteCase {
  /** As the router has it: `GET /v1/services/:name`. */
  readonly route: string;
  /** `members`: it needs a certificate. `anyone`: it needs nothing. */
  readonly allowed: readonly UserName[] | 'members' | 'anyone';
  request(subject: Subject): RouteRequest;
}

const ADMIN = ['admin'] as const;
const PROVIDERS = ['admin', 'provider'] as const;
const OPERATORS = ['admin', 'operator'] as const;
const WRITERS = [...OPERATORS, 'developer'] as const;
const READERS = [...WRITERS, 'viewer'] as const;
const BOUND = [...READERS, 'provider'] as const;

export const fullNameOf = ({ name, namespace }: Subject) => `${name}.${namespace}`;
export const instanceOf = ({ instance, name, namespace }: Subject) =>
  instance ?? `${namespace}_${name}-1`;
export const runOf = ({ name, namespace }: Subject) => `${namespace}_${name}-run`;
export const keyOf = ({ name, namespace }: Subject) => `${namespace}:${name}`;
export const contentOf = ({ name }: Subject) => `the file of ${name}`;

export function blobOfSubject(subject: Subject) {
  const text = contentOf(subject);
  return { sha256: createHash('sha256').update(text).digest('hex'), bytes: text.length };
}

export function blobPathOf(subject: Subject): string {
  const { bytes, sha256 } = blobOfSubject(subject);
  return `/v1/blobs/${sha256}?bytes=${bytes}&from=0`;
}

export function programOf({ name }: Subject, script: string) {
  const command = ['sh', '-c', `echo output of ${name}; ${script}`];
  return { runtime: 'process', command, resources: { cpu: 0.01, memory: '16Mi' } };
}

interface KindCase {
  readonly read: readonly UserName[];
  readonly write: readonly UserName[];
  /** Defaults to `write`. */
  readonly remove?: readonly UserName[];
  readonly spec: (subject: Subject) => unknown;
}

const ofTeam = (spec: KindCase['spec']): KindCase => ({ read: READERS, write: WRITERS, spec });
const ofAdmin = (spec: unknown): KindCase => ({ read: ADMIN, write: ADMIN, spec: () => spec });

export const CUSTOM_KIND = 'Sign';

const KIND_CASES: Readonly<Record<string, KindCase>> = {
  Service: ofTeam((subject) => ({
    ...programOf(subject, 'exec sleep 1000000'),
    env: { WORD: subject.name },
    volumes: [{ name: 'data', path: 'data' }],
  })),
  Application: ofTeam(({ name }) => {
    const member = { kind: 'Config', metadata: { name: 'member' }, spec: { data: { word: name } } };
    return { resources: [{ ...member, apiVersion: 'tendril/v1' }] };
  }),
  Task: ofTeam((subject) => programOf(subject, 'exit 1')),
  Queue: ofTeam(() => ({ order: 'fifo' })),
  Config: ofTeam(({ name }) => ({ data: { word: name } })),
  Artifact: ofTeam(blobOfSubject),
  Secret: { ...ofTeam(({ name }) => ({ data: { [name]: name } })), read: WRITERS },
  Topology: {
    ...ofTeam(() => ({ regions: { north: { one: { select: 'os=linux', count: 1 } } } })),
    write: OPERATORS,
  },
  ScalingPolicy: {
    ...ofTeam(({ name }) => ({ cluster: `${name}/north/one`, min: 1, max: 2 })),
    write: OPERATORS,
  },
  // Other writers can name only themselves.
  GitSource: {
    ...ofAdmin({ repository: 'https://127.0.0.1:9/shop', user: 'deployer' }),
    remove: WRITERS,
    read: READERS,
  },
  Kind: { ...ofAdmin({ schema: { type: 'object' } }), read: BOUND },
  [CUSTOM_KIND]: ofTeam(({ name }) => ({ word: name })),
  Namespace: { ...ofAdmin({}), read: READERS },
  Alert: { read: PROVIDERS, write: PROVIDERS, spec: () => ({ metric: 'silent' }) },
  CleanupPolicy: { ...ofAdmin({}), read: PROVIDERS },
  BackupStore: { ...ofAdmin({}), read: PROVIDERS },
  CertificateIssuer: { ...ofAdmin({ directory: 'https://127.0.0.1:9/' }), read: PROVIDERS },
  Exporter: { ...ofAdmin({ endpoint: 'http://127.0.0.1:9' }), read: PROVIDERS },
  Site: { ...ofAdmin({ timeZone: 'Europe/Berlin' }), read: BOUND },
  ValueSet: ofAdmin({ values: { VAT: '19' } }),
  User: ofAdmin({}),
  Role: ofAdmin({ permissions: ['nodes.read'] }),
  RoleBinding: ofAdmin({ role: 'viewer', groups: ['guests'] }),
};

/** The manifest of this kind for a subject. Kinds without namespaces have one fixed name. */
export function manifestOf(kind: string, subject: Subject) {
  const isNamespaced = kindNamed(kind)?.isNamespaced;
  const fixed = ['BackupStore', 'CertificateIssuer', 'CleanupPolicy', 'Exporter'].includes(kind)
    ? 'default'
    : kind === 'Kind'
      ? 'Spare'
      : 'spare';
  const name = isNamespaced ? fullNameOf(subject) : fixed;
  const spec = KIND_CASES[kind]?.spec(subject);
  return { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
}

type FromSubject<T> = T | ((subject: Subject) => T);

interface RowParts {
  /** Replaces the parameters in the path. */
  readonly name?: FromSubject<string>;
  readonly query?: FromSubject<string>;
  readonly body?: FromSubject<object | string>;
}

function row(route: string, allowed: RouteCase['allowed'], parts: RowParts = {}): RouteCase {
  const [method = '', pattern = ''] = route.split(' ');
  const request = (subject: Subject) => {
    const [name = 'spare', query, body] = [parts.name, parts.query, parts.body].map((part) =>
      typeof part === 'function' ? part(subject) : part,
    );
    const path = pattern.replace(/:\w+/g, encodeURIComponent(name));
    return { method, path: query ? `${path}?${query}` : path, body };
  };
  return { route, allowed, request };
}

function kindRows({ keysField, kind, plural }: (typeof KINDS)[number]): RouteCase[] {
  const known = KIND_CASES[kind];
  if (!known) return [];
  const body = (subject: Subject) => manifestOf(kind, subject);
  const name = (subject: Subject) => body(subject).metadata.name;
  const readName = kind === 'Namespace' ? ({ namespace }: Subject) => namespace : name;
  const keys = { keys: { KEY: 'value' } };
  const resources = (subject: Subject) => ({ resources: [body(subject)] });
  return [
    row(`GET /v1/${plural}`, known.read),
    row(`GET /v1/${plural}/:name`, known.read, { name: readName }),
    row('POST /v1/apply', known.write, { query: 'dryRun=true', body: resources }),
    row(`PUT /v1/${plural}/:name`, known.write, { name, body }),
    ...(keysField ? [row(`POST /v1/${plural}/:name/keys`, known.write, { name, body: keys })] : []),
    row(`DELETE /v1/${plural}/:name`, known.remove ?? known.write, { name }),
  ];
}

/** The path of a custom resource has two parameters. */
function customRows(): RouteCase[] {
  const body = (subject: Subject) => manifestOf(CUSTOM_KIND, subject);
  const status = { observedGeneration: 1, status: {} };
  const one = `/v1/resources/${CUSTOM_KIND}/:name`;
  return [
    row('GET /v1/resources', USERS),
    row(`GET /v1/resources/${CUSTOM_KIND}`, READERS),
    row('GET /v1/watch', READERS, { query: `kind=${CUSTOM_KIND}` }),
    row(`GET ${one}`, READERS, { name: fullNameOf }),
    row(`PUT ${one}`, WRITERS, { name: fullNameOf, body }),
    row(`PUT ${one}/status`, ADMIN, { name: fullNameOf, body: status }),
    row(`DELETE ${one}`, WRITERS, { name: fullNameOf }),
  ].map((tried) => ({ ...tried, route: tried.route.replace(CUSTOM_KIND, ':kind') }));
}

const service = { name: fullNameOf };
const instance = { name: instanceOf };
const blob = {
  name: (subject: Subject) => blobOfSubject(subject).sha256,
  query: (subject: Subject) => blobPathOf(subject).split('?')[1] ?? '',
};

const WORK_ROWS = [
  row('GET /v1/services/:name/versions', READERS, service),
  row('GET /v1/services/:name/users', READERS, service),
  row('GET /v1/services/:name/resolve', READERS, { ...service, query: 'for=203.0.113.7' }),
  row('GET /v1/readings/services/:name', READERS, service),
  row('POST /v1/services/:name/scale', WRITERS, { ...service, body: { replicas: 0 } }),
  row('POST /v1/services/:name/rollback', WRITERS, { ...service, body: {} }),
  row('POST /v1/services/:name/restart', WRITERS, service),
  row('POST /v1/services/:name/stop', WRITERS, service),
  row('POST /v1/services/:name/start', WRITERS, service),
  row('GET /v1/rollouts', READERS),
  row('GET /v1/rollouts/:name', READERS, service),
  ...['pause', 'resume', 'promote', 'skip', 'abort', 'expedite'].map((word) =>
    row(`POST /v1/rollouts/:name/${word}`, WRITERS, service),
  ),
  ...['pin', 'unpin'].map((word) =>
    row(`POST /v1/rollouts/:name/${word}`, WRITERS, { ...service, body: { site: 'ulm' } }),
  ),
  row('POST /v1/applications/:name/rollback', WRITERS, { ...service, body: {} }),
  ...['restart', 'stop', 'start'].map((word) =>
    row(`POST /v1/applications/:name/${word}`, WRITERS, service),
  ),
  row('POST /v1/plan', WRITERS, { body: (one) => ({ resources: [manifestOf('Service', one)] }) }),
  row('POST /v1/rehearsal', ADMIN, { body: { messages: [], isPaced: true, withinMs: 5_000 } }),
  row('POST /v1/apply', WRITERS, { body: (one) => ({ resources: [manifestOf('Config', one)] }) }),
  row('POST /v1/rebalance', WRITERS, { body: (one) => ({ service: fullNameOf(one) }) }),
  row('POST /v1/rebalance', ADMIN, { query: 'dryRun=true', body: {} }),
  row('POST /v1/gitsources/:name/sync', WRITERS, { ...service, body: {} }),
  row('GET /v1/site-settings', [...READERS, 'provider']),
  row('GET /v1/encryption-key', READERS),
  row('GET /v1/certificates', READERS),
  row('POST /v1/certificates/:host/renew', ADMIN, { name: 'shop.example.org', body: {} }),
  row('GET /v1/instances', READERS),
  row('GET /v1/instances/:id', READERS, instance),
  row('GET /v1/instances/:id/logs', READERS, instance),
  row('GET /v1/logs', READERS, { query: (subject) => `service=${fullNameOf(subject)}&grep=o` }),
  row('GET /v1/instances/:id/metrics', READERS, instance),
  row('POST /v1/instances/:id/migrate', WRITERS, { ...instance, body: {} }),
  row('POST /v1/instances/:id/unlock', WRITERS, instance),
  row('GET /v1/volume-moves', READERS),
  row('GET /v1/debug/:name/exec', WRITERS, { ...service, query: 'command=id' }),
  row('GET /v1/debug/:name/exec-all', WRITERS, { ...service, query: 'command=id' }),
  row('GET /v1/debug/:name/download', WRITERS, { ...instance, query: 'path=data' }),
  row('GET /v1/debug/:name/upload', WRITERS, { ...instance, query: 'path=data&name=x' }),
  row('GET /v1/debug/:name/forward', WRITERS, { name: (one) => `service/${fullNameOf(one)}` }),
  row('GET /v1/prometheus-targets', READERS),
  row('GET /v1/volumes', READERS),
  row('DELETE /v1/volumes/:name', WRITERS, { name: (one) => `${fullNameOf(one)}/data` }),
  row('POST /v1/backup-copies/key', ADMIN, { body: { site: '' } }),
  row('POST /v1/backup-copies/forget', ADMIN, { body: { application: 'shop', id: '0123abcd' } }),
  row('POST /v1/volumes/:name/accept-loss', WRITERS, {
    name: (one) => `${fullNameOf(one)}/data`,
    body: {},
  }),
  row('POST /v1/volumes/:name/delete-copy', WRITERS, {
    name: (one) => `${fullNameOf(one)}/data`,
    body: { child: 'node' },
  }),
  row('POST /v1/volumes/:name/adopt', WRITERS, {
    name: (one) => `${fullNameOf(one)}/data`,
    body: (one) => ({ from: `${fullNameOf(one)}/old` }),
  }),
  row('GET /v1/volumes/:name/snapshots', READERS, { name: fullNameOf }),
  row('GET /v1/volumes/:name/files', WRITERS, {
    name: (one) => `${fullNameOf(one)}/data`,
    query: 'format=list',
  }),
  row('POST /v1/volumes/:name/jobs', WRITERS, {
    name: fullNameOf,
    body: { id: '0'.repeat(32), action: { type: 'forget', snapshot: '0'.repeat(64) } },
  }),
  row('GET /v1/volumes/:name/jobs', WRITERS, { name: fullNameOf, query: `id=${'0'.repeat(32)}` }),
  row('POST /v1/volumes/:name/input', WRITERS, {
    name: fullNameOf,
    body: { id: '0'.repeat(32), from: 0, data: '' },
  }),
  row('GET /v1/decisions', READERS),
  row('GET /v1/decisions/verify', READERS),
  // The first placement is that of the other team.
  row('GET /v1/decisions/:number', READERS, { name: '1' }),
  row('GET /v1/runs', READERS),
  row('GET /v1/runs/:name', READERS, { name: runOf }),
  row('POST /v1/runs', WRITERS, {
    body: (one) => ({ runs: [{ id: runOf(one), name: fullNameOf(one) }] }),
  }),
  row('POST /v1/runs/:name/cancel', WRITERS, { name: runOf }),
  row('GET /v1/objects', READERS, { query: 'pattern=*:*' }),
  row('GET /v1/objects/:key', READERS, { name: keyOf }),
  row('POST /v1/objects', WRITERS, {
    body: (one) => ({ objects: [{ key: keyOf(one), ...blobOfSubject(one) }] }),
  }),
  row('DELETE /v1/objects', WRITERS, { query: (one) => `pattern=${keyOf(one)}` }),
  row('GET /v1/images', READERS),
  row('DELETE /v1/images', WRITERS, {
    query: (one) => `namespace=${one.namespace}&name=${one.name}`,
  }),
  ...['', '/missing'].map((path) =>
    row(`POST /v1/images${path}`, WRITERS, {
      body: (one) => ({
        namespace: one.namespace,
        name: one.name,
        platforms: [{ config: blobOfSubject(one), layers: [] }],
      }),
    }),
  ),
  row('POST /v1/images/pull', WRITERS, {
    body: ({ name, namespace }) => ({ namespace, name: `127.0.0.1:99999/${name}` }),
  }),
  row('POST /v1/images/download', WRITERS, {
    body: ({ namespace }) => ({
      namespace,
      digest: `sha256:${'0'.repeat(64)}`,
      architecture: 'amd64',
    }),
  }),
  row('GET /v1/blobs/:sha256', READERS, blob),
  row('PUT /v1/blobs/:sha256', WRITERS, { ...blob, body: '' }),
  ...['promote', 'revert', 'orphan', 'dissolve'].map((word) =>
    row(`POST /v1/topologies/:name/${word}`, OPERATORS, { ...service, body: {} }),
  ),
  row('GET /v1/operations', READERS),
  row('GET /v1/operations/:name', READERS, { name: 'op-1' }),
];

/** `node` exists, and `spare` does not. */
const node = { name: 'node' };
const upgrade = { step: 'report', version: '9.9.9', package: { sha256: '0'.repeat(64), bytes: 1 } };

const SYSTEM_ROWS = [
  ...['node', 'cluster'].flatMap((kind) => [
    row(`GET /v1/${kind}s`, BOUND, kind === 'node' ? { query: 'recursive=true' } : {}),
    row(`GET /v1/${kind}s/:name`, BOUND, node),
    row(`GET /v1/readings/${kind}s/:name`, BOUND, node),
    row(`POST /v1/${kind}s/:name/cordon`, PROVIDERS, { body: { cordoned: true } }),
    row(`POST /v1/${kind}s/:name/report-interval`, PROVIDERS, { body: { interval: '15s' } }),
    row(`POST /v1/${kind}s/:name/drain`, PROVIDERS, { body: { draining: true } }),
    row(`POST /v1/${kind}s/:name/labels`, PROVIDERS, { body: { labels: { a: 'b' } } }),
    row(`DELETE /v1/${kind}s/:name`, PROVIDERS),
  ]),
  row('PUT /v1/clusters/:name/revocation', PROVIDERS),
  row('POST /v1/nodes/:name/link', PROVIDERS, { body: { link: 'metered' } }),
  row('GET /v1/nodes/:name/usage', BOUND, node),
  row('GET /v1/nodes/:name/connections', BOUND, node),
  row('GET /v1/nodes/:name/logs', ADMIN, node),
  row('GET /v1/debug/:name/shell', ADMIN, node),
  row('GET /v1/readings', BOUND),
  row('GET /v1/top', BOUND),
  row('GET /v1/pool', BOUND, { query: 'recursive=true' }),
  row('GET /v1/replicas', BOUND),
  row('POST /v1/replicas/:name/role', ADMIN, { body: { role: 'voter' } }),
  row('POST /v1/upgrades/:name', ADMIN, { body: upgrade }),
  row('POST /v1/reboots/:name', PROVIDERS, { body: { step: 'status' } }),
  row('GET /v1/authority', BOUND),
  row('POST /v1/authority/rotate', ADMIN, { body: () => ({ generation: 9 }) }),
  row('POST /v1/authority/approve', ADMIN, { body: () => ({ names: ['n1'] }) }),
  row('GET /v1/install', BOUND),
  row('POST /v1/install/packages', ADMIN, {
    body: () => ({ platform: 'linux-x64', version: '1.0.0', sha256: '0'.repeat(64), bytes: 1 }),
  }),
  row('PUT /v1/restarts/:name', PROVIDERS),
  row('GET /metrics', PROVIDERS),
  row('GET /v1/metrics', PROVIDERS),
  row('GET /v1/audit', ADMIN),
  row('GET /v1/audit/verify', ADMIN),
  row('POST /v1/tokens', PROVIDERS, { body: { role: 'worker' } }),
  ...['cluster', 'voter', 'learner', 'admin', 'viewer'].map((role) =>
    row('POST /v1/tokens', ADMIN, { body: { role } }),
  ),
  row('DELETE /v1/tokens/:id', USERS),
  row('GET /v1/tokens/:id/revocation', USERS),
  row('GET /v1/users/:name/revocation', ADMIN),
  row('GET /v1/tokens', USERS),
  row('GET /v1/whoami', USERS),
  row('GET /v1/status', USERS),
  row('GET /v1/events', USERS),
  row('GET /v1/active-alerts', USERS),
  row('GET /v1/traces', USERS),
  row('GET /v1/traces/:id', USERS, { name: 'a'.repeat(32) }),
  row('GET /v1/traces/:id/spans', USERS, { name: 'a'.repeat(32) }),
  row('GET /v1/export-buffers', PROVIDERS, { query: 'recursive=true' }),
  row('GET /v1/backup', PROVIDERS),
  row('PUT /v1/backup', ADMIN, {
    body: { recipient: `age1${'q'.repeat(58)}`, endorsement: '0'.repeat(64) },
  }),
  row('POST /v1/backup/file', ADMIN),
  row('POST /v1/parent-backups', ADMIN, { body: { sha256: '0'.repeat(64) } }),
  row('GET /v1/backup/stored', PROVIDERS),
  row('POST /v1/backup/stored/file', ADMIN, { body: {} }),
  row('GET /v1/pair', BOUND),
  row('PUT /v1/pair', ADMIN, { body: {} }),
  row('DELETE /v1/pair', ADMIN),
  row('POST /v1/pair/token', ADMIN),
  row('POST /v1/pair/discard', ADMIN),
  row('POST /v1/pair/switch', PROVIDERS),
  row('POST /v1/pairs/:name/takeover', PROVIDERS),
  row('GET /v1/enrolments', PROVIDERS),
  row('PUT /v1/enrolments/:id/approval', ADMIN, {
    name: 'a'.repeat(64),
    body: { name: 'new-box', role: 'site' },
  }),
  row('PUT /v1/enrolments/:id/referral', ADMIN, {
    name: 'b'.repeat(64),
    body: {
      name: 'new-box',
      kind: 'node',
      parent: { url: 'https://ulm:7443', caFingerprint: 'c'.repeat(64) },
    },
  }),
  row('GET /v1/restore', ADMIN),
  row('GET /v1/restore/held', BOUND),
  row('POST /v1/restore/accept', ADMIN, { body: { code: 'outdated' } }),
  row('POST /v1/restore/admit', ADMIN, { body: { name: 'ulm' } }),
  row('GET /v1/watch', USERS, { query: `kind=${WATCH_KINDS.join()}` }),
  row('GET /openapi.json', USERS),
  ...['GET', 'POST', 'PUT', 'DELETE'].map((method) =>
    row(`${method} /v1/clusters/:name/api/*`, BOUND),
  ),
];

const MACHINE_ROWS = [
  ...[
    'GET /v1/health',
    'GET /v1/ca',
    'GET /v1/install/script',
    'GET /v1/install/packages/:sha256',
    'GET /v1/login',
    'POST /v1/enrol',
    'POST /v1/witness',
    'POST /v1/gitsources/:name/webhook',
    'POST /v1/join',
    'POST /v1/replicas/join',
  ].map((route) => row(route, 'anyone')),
  ...[
    'POST /v1/renew',
    'POST /v1/renew/confirm',
    'PUT /v1/children/pair',
    'GET /v1/formation',
    'POST /v1/formation/found',
    'POST /v1/formation/problem',
    'GET /v1/children/blobs/:sha256',
    'POST /v1/children/telemetry',
    'POST /v1/children/backups',
    'POST /v1/children/images',
    'GET /v1/children/objects/:key',
    'GET /v1/children/instances/:id/objects',
    'GET /v1/children/instances/:id/objects/:key',
    'PUT /v1/children/instances/:id/objects/:key',
    'DELETE /v1/children/instances/:id/objects/:key',
    'GET /v1/services/:name/directory',
    'POST /v1/services/:name/wake',
    'GET /v1/replicas/blobs/:sha256',
    'POST /v1/replicas/blobs',
    'POST /v1/replicas/renew',
    'POST /v1/replicas/secrets',
    'POST /v1/replicas/move',
    'POST /v1/replicas/audit',
    'POST /v1/replicas/parent-identity',
    'POST /v1/replicas/upgrade',
  ].map((route) => row(route, 'members')),
];

export const ROUTE_CASES: readonly RouteCase[] = [
  ...KINDS.flatMap(kindRows),
  ...customRows(),
  ...WORK_ROWS,
  ...SYSTEM_ROWS,
  ...MACHINE_ROWS,
];
