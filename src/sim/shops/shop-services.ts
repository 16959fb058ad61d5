/** The services of the chain of shops, and the requests that release a version of them. */
import type { ClientRequest } from '../../core/model/requests.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { taskKind } from '../../features/tasks/core/kinds/task/kind.ts';
import type { ShopKnobs } from './shop-knobs.ts';

/** The services that run from the start. */
export const SERVICES = ['db', 'till', 'reports'] as const;
/**
 * `kiosk` and `signs` exist only around a backup and its restore, and `orders` and `alarm` only
 * during a rush hour.
 */
export type ServiceName = (typeof SERVICES)[number] | 'kiosk' | 'signs' | 'orders' | 'alarm';

/** The last one is the micro cloud. */
export const SITE_NAMES = ['ulm', 'jena', 'graz', 'chain-south-linz'] as const;
export type SiteName = (typeof SITE_NAMES)[number];
/** The only site that runs `reports`. */
export const HEAD_OFFICE = 'ulm';
export const NIGHTLY_TASK = 'nightly';
/** Boxes with these labels may run the services. */
export const SHOP_LABELS = { shop: 'yes' };
/** The hash of an artifact that no site can download. */
export const MISSING_BLOB = sha256('missing');

/** A release has at most one of these defects. */
export interface ReleaseDefect {
  /** The site at which the program crashes soon after its start, or `everywhere`. */
  readonly crashesAt?: string;
  readonly hasMisspeltLabel?: true;
  readonly hasMissingArtifact?: true;
  /** A slow or missing image, which a database in a container has instead of its artifact. */
  readonly imageDigest?: string;
}

/** The hash of a release's artifact. */
export function blobOf(name: ServiceName, version: string): string {
  return sha256(`${name}-${version}`);
}

/** Declares a task that runs at every site each night, and waits for a site until the next one. */
export function nightlyRequest(): ClientRequest {
  const { metadata, spec } = taskKind.schema.parse({
    apiVersion: 'tendril/v1',
    kind: 'Task',
    metadata: { name: NIGHTLY_TASK },
    spec: {
      runtime: 'process',
      command: ['sleep', '1000', '0'],
      parallel: 'per-site',
      retries: 3,
      schedule: { cron: '0 3 * * *' },
      offlineDeadline: '30h',
    },
  });
  return taskKind.applyRequest({ ...metadata, spec });
}

export function releaseRequests(
  { databaseRuntime, tillReplicas }: ShopKnobs,
  name: ServiceName,
  version: string,
  defect: ReleaseDefect = {},
): readonly ClientRequest[] {
  const artifact = `${name}-${version}`;
  const blob = {
    sha256: defect.hasMissingArtifact ? MISSING_BLOB : blobOf(name, version),
    bytes: 1e7,
  };
  const labels = defect.hasMisspeltLabel ? { shop: 'yse' } : SHOP_LABELS;
  const volumes = [{ name: 'data', path: 'data' }];
  const env = { VERSION: version, CRASHES_AT: defect.crashesAt ?? '' };
  const database = {
    process: { volumes, ports: [{ name: 'sql' }] },
    container: {
      runtime: 'container',
      image: 'db:1',
      artifacts: [{ name: artifact, path: '/program' }],
      ...(defect.imageDigest && { imageDigest: defect.imageDigest, artifacts: [] }),
      volumes: [{ name: 'data', path: '/data' }],
      ports: [{ name: 'sql', containerPort: 5432 }],
    },
  }[databaseRuntime];
  const own = {
    db: { replicas: 'per-site', ...database },
    till: {
      replicas: tillReplicas,
      uses: [{ service: 'db' }],
      env: { ...env, VAT: `\${site.values.VAT}` },
      secrets: [{ name: 'payment' }],
    },
    reports: { replicas: 1, volumes, placement: { labels, cluster: HEAD_OFFICE } },
    kiosk: { replicas: 'per-site', artifacts: [] },
    signs: { replicas: 'per-site', artifacts: [] },
    orders: {
      replicas: 'per-site',
      artifacts: [],
      resources: { cpu: 1 },
      autoscale: { max: 8, cpu: '50%', upAfter: '6s' },
    },
    alarm: { replicas: 'per-site', artifacts: [], resources: { cpu: 2 }, priority: 9 },
  }[name];
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: [name],
    env,
    artifacts: [{ name: artifact, path: 'program' }],
    placement: { labels },
    ...own,
  });
  return [
    { type: 'applyResource', kind: 'Artifact', name: artifact, labels: {}, spec: blob },
    { type: 'applyService', name, labels: {}, spec },
  ];
}
