import { formatDuration } from '../../../../core/base/duration.ts';
import { formatBytes } from '../../../../core/base/quantity.ts';
import { formatLabels, type ResourceKind } from '../../../../core/kinds/kind.ts';
import { HIDDEN_VALUE } from '../../../../core/model/views/audit.ts';
import type { ResourceRecord } from '../../../../core/orchestrator/state/records.ts';
import {
  BACKUP_STORE,
  type BackupStoreSpec,
  type BackupStoreView,
  backupStoreSchema,
  backupStoreViewSchema,
  declaredStoreOf,
  type SealedStoreSpec,
} from './schema.ts';

export const backupStoreKind: ResourceKind<BackupStoreSpec, BackupStoreView, SealedStoreSpec> = {
  kind: BACKUP_STORE,
  since: 1,
  singular: 'backupstore',
  plural: 'backupstores',
  short: [],
  permissions: { read: 'system.read', write: 'system.write' },
  summary: 'a folder or an S3 bucket that keeps copies of snapshots',
  schema: backupStoreSchema,
  viewSchema: backupStoreViewSchema,
  columns: [
    {
      head: 'STORAGE',
      value: ({ spec: { s3 } }) => (s3 ? `s3://${s3.bucket}/${s3.prefix}` : 'folder (single copy)'),
    },
    { head: 'RETAIN', value: ({ spec }) => spec.retain },
    { head: 'QUOTA', value: ({ spec }) => spec.siteQuota },
    { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
    { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
  ],
  seal({ labels, name, spec: { s3, ...rest } }, cipher) {
    if (!s3) return { name, labels, spec: rest };
    const { accessKey, secretKey, ...address } = s3;
    const json = JSON.stringify({ accessKey, secretKey });
    const credentials = { digest: cipher.digest(json), text: cipher.seal(json) };
    return { name, labels, spec: { ...rest, s3: { ...address, credentials } } };
  },
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: BACKUP_STORE,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: BACKUP_STORE, name }),
  views: ({ state }) => state.resourcesOf(BACKUP_STORE).map(storeView),
  view(name, { state }) {
    const record = state.resource(BACKUP_STORE, name);
    return record ? storeView(record) : null;
  },
  preview({ spec }, { state }) {
    const digest = declaredStoreOf(state)?.s3?.credentials.digest;
    const isChanged = digest !== undefined && digest !== spec.s3?.credentials.digest;
    return writtenSpec(spec, isChanged ? '(hidden, changed)' : HIDDEN_VALUE);
  },
};

function storeView(record: ResourceRecord): BackupStoreView {
  const { createdAtMs, labels, name, updatedAtMs } = record;
  const spec = writtenSpec(record.spec as SealedStoreSpec, HIDDEN_VALUE); // sealed when applied
  return { name, labels, createdAtMs, updatedAtMs, spec };
}

function writtenSpec(spec: SealedStoreSpec, hidden: string): BackupStoreView['spec'] {
  const rest = { retain: formatDuration(spec.retain), siteQuota: formatBytes(spec.siteQuota) };
  if (!spec.s3) return rest;
  const { bucket, endpoint, prefix, region } = spec.s3;
  return {
    s3: { endpoint, bucket, prefix, region, accessKey: hidden, secretKey: hidden },
    ...rest,
  };
}
