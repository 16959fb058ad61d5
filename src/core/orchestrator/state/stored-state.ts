/** The replicated state of an orchestrator as JSON, in snapshots. */

import type { StoredChain } from '../../../services/scheduling/core/decision-chain.ts';
import type { StoredVolumeIds } from '../../../services/volumes/core/volume-id-table.ts';
import type { VolumeTable } from '../../../services/volumes/core/volumes.ts';
import type { AccessEntry } from '../../model/access.ts';
import type { TokenRecord } from '../../model/messages/membership.ts';
import type { NodeContents } from '../../model/messages/node-contents.ts';
import type { PublishedPort } from '../../model/spec/publish.ts';
import type { ReplicaRecord } from '../../model/views/replicas.ts';
import type { StoredAudit } from '../audit/audit-trail.ts';
import type {
  ChildState,
  InstanceRecord,
  ParentVersion,
  RememberedRequest,
  ResourceRecord,
  ServiceRecord,
  VersionRecord,
} from './records.ts';

export interface StoredState {
  epoch: string;
  firstEpoch: string;
  name: string;
  createdAtMs: number;
  nextNumber: number;
  upstream: ParentVersion | null;
  parentImageRetentionMs: number | null;
  services: (Omit<ServiceRecord, 'specs' | 'declared' | 'versions'> & {
    specs: [number, unknown][];
    declared?: unknown;
    versions?: (Omit<VersionRecord, 'declared'> & { declared?: unknown })[];
  })[];
  resources: ResourceRecord[];
  parentContents: NodeContents[];
  parentPublished: readonly PublishedPort[];
  parentAccess: AccessEntry[];
  /** The state of each feature, keyed by its name in `src/features/state.ts`. */
  features: Record<string, unknown>;
  instances: InstanceRecord[];
  children: ChildState[];
  tokens: TokenRecord[];
  replicas: ReplicaRecord[];
  remembered: [string, RememberedRequest['answer']][];
  volumes: ReturnType<VolumeTable['toJSON']>;
  volumeIds: StoredVolumeIds;
  decisions: StoredChain;
  audit: StoredAudit;
}
