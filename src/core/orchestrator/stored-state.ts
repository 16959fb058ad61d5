/** The replicated state of an orchestrator as JSON, in snapshots. Older ones lack some fields. */

import type { StoredObjects } from '../artifacts/object-table.ts';
import type { StoredAudit } from '../audit/audit-trail.ts';
import type { AccessEntry } from '../model/access.ts';
import type { TokenRecord } from '../model/membership.ts';
import type { NodeContents } from '../model/node-contents.ts';
import type { PublishedPort } from '../model/publish.ts';
import type { ReplicaRecord } from '../model/replicas.ts';
import type { StoredTasks } from '../tasks/task-queue.ts';
import type { AlertRecord } from './alerts.ts';
import type { StoredChain } from './decision-chain.ts';
import type { StoredFormations } from './formations.ts';
import type {
  ChildState,
  InstanceRecord,
  ParentVersion,
  RememberedRequest,
  ResourceRecord,
  ServiceRecord,
  VersionRecord,
} from './records.ts';
import type { StoredVolumeIds } from './volume-id-table.ts';
import type { VolumeTable } from './volumes.ts';

export interface StoredState {
  /** The format of the specs. */
  format?: number;
  epoch: string;
  firstEpoch?: string;
  name: string;
  createdAtMs: number;
  nextNumber: number;
  upstream: ParentVersion | null;
  parentImageRetentionMs?: number | null;
  services: (Omit<ServiceRecord, 'specs' | 'declared' | 'versions'> & {
    specs: [number, unknown][];
    declared?: unknown;
    versions?: (Omit<VersionRecord, 'declared'> & { declared?: unknown })[];
  })[];
  resources?: ResourceRecord[];
  parentContents?: NodeContents[];
  parentPublished?: readonly PublishedPort[];
  parentAccess?: AccessEntry[];
  alerts?: [string, AlertRecord][];
  instances: InstanceRecord[];
  members: ChildState[];
  tokens: TokenRecord[];
  replicas?: ReplicaRecord[];
  remembered: [string, RememberedRequest['answer']][];
  formations?: StoredFormations;
  tasks?: StoredTasks;
  objects?: StoredObjects;
  volumes?: ReturnType<VolumeTable['toJSON']>;
  volumeIds?: StoredVolumeIds;
  decisions?: StoredChain;
  audit?: StoredAudit;
}
