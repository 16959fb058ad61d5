/**
 * The application `stock`, which runs at every site: a database, a migration that runs once, a web
 * server that waits for both, and members that come and go.
 */
import type { ClientRequest } from '../../core/model/requests.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { applicationRequest } from '../../services/applications/core/testing/manifests.ts';
import type { ShopProgram } from './shop-host.ts';
import { MISSING_BLOB, type ReleaseDefect, SHOP_LABELS } from './shop-services.ts';

export const APPLICATION = 'stock';
/** Every release has these members. */
export const FIXED_MEMBERS = ['db', 'migrate', 'web'] as const;
export const OPTIONAL_MEMBERS = ['mail', 'printer'] as const;
export const MEMBER_NAMES = [...FIXED_MEMBERS, ...OPTIONAL_MEMBERS] as const;
export type MemberName = (typeof MEMBER_NAMES)[number];
export type MemberService = `${typeof APPLICATION}-${MemberName}`;

interface MemberVersion extends ReleaseDefect {
  readonly version: string;
}

/** One version of the whole application. */
export type ApplicationRelease = Readonly<Partial<Record<MemberName, MemberVersion>>>;

const VOLUMES = [{ name: 'data', path: 'data' }];
const AFTER_DB = { service: 'db', condition: 'healthy' };

const SPECS: Readonly<Record<MemberName, object>> = {
  db: { volumes: VOLUMES, ports: [{ name: 'sql' }] },
  migrate: { restart: { policy: 'never' }, dependsOn: [AFTER_DB] },
  web: {
    ports: [{ name: 'http', hostPort: 8080 }],
    uses: [{ service: 'db' }],
    dependsOn: [AFTER_DB, { service: 'migrate', condition: 'completed' }],
  },
  mail: { volumes: VOLUMES },
  printer: {},
};

const DATABASE_CONTAINER = {
  runtime: 'container',
  image: 'db:1',
  artifacts: [],
  volumes: [{ name: 'data', path: '/data' }],
  ports: [{ name: 'sql', containerPort: 5432 }],
};

export function serviceOf(member: MemberName): MemberService {
  return `${APPLICATION}-${member}`;
}

/** Undefined if the service is not part of the application. */
export function memberOf(service: string): MemberName | undefined {
  return MEMBER_NAMES.find((member) => serviceOf(member) === service);
}

export function membersOf(release: ApplicationRelease): MemberName[] {
  return MEMBER_NAMES.filter((member) => release[member]);
}

/** Such as `db v-1, web v-2`. */
export function describeRelease(release: ApplicationRelease): string {
  return membersOf(release)
    .map((member) => `${member} ${release[member]?.version}`)
    .join(', ');
}

/** The member's part of `describeRelease`. */
export function describeMember({ assignment }: ShopProgram): string {
  return `${memberOf(assignment.service)} ${assignment.spec.env.VERSION}`;
}

export function worksAt(release: ApplicationRelease, site: string): boolean {
  return Object.values(release).every(
    ({ crashesAt, hasMisspeltLabel, hasMissingArtifact }) =>
      crashesAt !== 'everywhere' && crashesAt !== site && !hasMisspeltLabel && !hasMissingArtifact,
  );
}

/** Only `db` and `web` have an artifact, so the other members are staged a minute before them. */
export function applyRequestOf(release: ApplicationRelease): ClientRequest {
  const members: Record<string, object> = {};
  for (const member of MEMBER_NAMES) {
    const own = release[member];
    if (!own) continue;
    const hasArtifact = member === 'db' || member === 'web' || own.hasMissingArtifact;
    const hash = own.hasMissingArtifact ? MISSING_BLOB : sha256(`${member}@${own.version}`);
    if (hasArtifact) members[`Artifact/${member}`] = { sha256: hash, bytes: 1e7 };
    members[member] = {
      ...SPECS[member],
      replicas: 'per-site',
      env: { VERSION: own.version, CRASHES_AT: own.crashesAt ?? '' },
      artifacts: hasArtifact ? [{ name: member, path: 'program' }] : [],
      placement: { labels: own.hasMisspeltLabel ? { shop: 'yse' } : SHOP_LABELS },
      ...(own.imageDigest && { ...DATABASE_CONTAINER, imageDigest: own.imageDigest }),
    };
  }
  return applicationRequest(APPLICATION, members);
}
