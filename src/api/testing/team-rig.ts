/** A root, a region and a site in memory, with all routes, a user for each role, and two teams. */
import { Agent, request as httpRequest } from 'node:http';
import { Readable } from 'node:stream';
import { AccessIndex } from '../../core/access/access-index.ts';
import { BUILT_IN_ROLES } from '../../core/access/permissions.ts';
import type { BindingEntry } from '../../core/model/access.ts';
import { CodedError } from '../../core/model/errors.ts';
import { type ApiRig, connectCluster, type RigOptions, startApi } from './api-rig.ts';
import { ADMIN, type MemoryBackend } from './memory-backend.ts';
import { fullNameOf, instanceOf, type Subject } from './route-cases.ts';
import { declareTeam, OTHER, OWN, type SendRequest, senderOfRequests } from './try-routes.ts';

export interface TeamRig {
  readonly root: ApiRig;
  readonly region: ApiRig;
  readonly site: ApiRig;
  /** The token of a user is its name. */
  as(user: string, through?: readonly string[], at?: ApiRig): SendRequest;
  close(): Promise<void>;
}

export const TO_SITE = ['region', 'site'];

export function bindingOf(
  user: string,
  role: keyof typeof BUILT_IN_ROLES,
  scope: Partial<BindingEntry> = {},
): BindingEntry {
  const permissions = [...BUILT_IN_ROLES[role]];
  const everywhere = { level: 0, groups: [], namespaces: [], clusters: [] };
  return { type: 'binding', name: user, users: [user], role, permissions, ...everywhere, ...scope };
}

const inTeam = { namespaces: [OWN.namespace] };
const BINDINGS = [
  bindingOf('admin', 'admin'),
  bindingOf('provider', 'provider'),
  bindingOf('operator', 'operator', inTeam),
  bindingOf('developer', 'developer', inTeam),
  bindingOf('viewer', 'viewer', inTeam),
  bindingOf('observer', 'viewer'),
  bindingOf('visitor', 'developer', { ...inTeam, clusters: ['region/site'] }),
];

export async function startTeams(options: RigOptions = {}): Promise<TeamRig> {
  const start = () => startApi({ ...allComponents(), ...options });
  const [root, region, site] = await Promise.all([start(), start(), start()]);
  connectCluster(root, 'region', region);
  connectCluster(region, 'site', site);
  root.backend.access = new AccessIndex(BINDINGS);
  region.backend.access = new AccessIndex(root.backend.access.entriesFor('region'));
  const own = bindingOf('local', 'developer', inTeam);
  site.backend.access = new AccessIndex([...region.backend.access.entriesFor('site'), own]);
  for (const name of ['unbound', ...BINDINGS.map((binding) => binding.name)])
    root.backend.principals.set(name, root.backend.principalOf({ name, level: 0 }));
  site.backend.principals.set('local', site.backend.principalOf({ name: 'local', level: 0 }));

  const agent = new Agent({ keepAlive: true });
  const as: TeamRig['as'] = (user, through = [], { port } = root) =>
    senderOfRequests(
      (init) => httpRequest({ ...init, agent, host: '127.0.0.1', port }),
      user,
      through,
    );
  for (const rig of [root, site])
    for (const subject of [OTHER, OWN]) {
      await declareTeam(as(ADMIN, [], rig), subject);
      runTeam(rig.backend, subject);
    }
  const close = async () => {
    agent.destroy();
    await Promise.all([root, region, site].map((rig) => rig.close()));
  };
  return { root, region, site, as, close };
}

/** What a real orchestrator would have after it has placed the service. */
function runTeam(backend: MemoryBackend, subject: Subject): void {
  const [service, instance] = [fullNameOf(subject), instanceOf(subject)];
  backend.putChild('node', 'node');
  backend.putInstance(instance, service);
  backend.logs.set(instance, () => Readable.from([`output of ${subject.name}\n`]));
  backend.keptVolumes.push({ name: `${service}/data`, child: 'node', instance, createdAtMs: 0 });
  for (const about of [`service/${service}`, `instance/${instance}`, `secret/${service}`])
    backend.putEvent('created', about);
  backend.putEvent('connected', 'node/node');
  backend.records.push({
    number: backend.records.length + 1,
    atMs: 0,
    cause: 'create',
    service,
    instance,
    replaces: null,
    request: null,
    seen: null,
    choice: 'node',
    before: '',
    hash: '',
    term: 1,
    leader: 'root',
    votes: [],
  });
}

/** With these, the API has all of its routes. No client shows a certificate. */
function allComponents(): RigOptions {
  const fail = (): never => {
    throw new CodedError('not_found', 'a member');
  };
  const member = { peerOf: () => null, join: fail, renew: fail };
  return {
    admission: { ...member, caPem: '' },
    group: {
      ...member,
      view: fail,
      checkMember: fail,
      secrets: fail,
      move: fail,
      shareParentIdentity: fail,
      record: fail,
    },
    oidc: { issuer: 'https://login.example.org', clientId: 'tendril' },
  };
}
