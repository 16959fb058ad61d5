/** The snapshot and the entries of data format 2 (commit 03d7791), as far as they are imported. */
import type { AccessEntry } from '../core/model/access.ts';
import type { TokenRecord } from '../core/model/messages/membership.ts';
import type { NodeContents } from '../core/model/messages/node-contents.ts';
import type { PublishedPort } from '../core/model/messages/publication.ts';
import type { ResourceRequest } from '../core/model/requests.ts';
import type { ReplicaRecord } from '../core/model/views/replicas.ts';
import type { Command } from '../core/orchestrator/state/commands.ts';
import type { ChildState, ResourceRecord } from '../core/orchestrator/state/records.ts';
import type { Format2Formations } from './format-2-formations.ts';
import type { Format2Decision, Format2Instance } from './format-2-placements.ts';
import type { Format2Spec } from './format-2-specs.ts';
import type { VolumeSet } from './format-4-data.ts';

type Named = Pick<ResourceRequest, 'labels' | 'name'> & { spec: Format2Spec };

export interface Format2State {
  epoch: string;
  name: string;
  createdAtMs: number;
  nextNumber: number;
  upstream: object | null;
  services: (Pick<ResourceRecord, 'labels' | 'updatedAtMs'> & {
    key: string;
    service: string;
    owner: 'user' | 'parent';
    generation: number;
    replicas: number;
    deleting: boolean;
    specs: [generation: number, resolved: Format2Spec][];
    declared?: Format2Spec;
    versions?: {
      generation: number;
      cause: string;
      outcome: string;
      sameAs?: number;
      declared?: Format2Spec;
    }[];
  })[];
  resources: ResourceRecord[];
  instances: Format2Instance[];
  volumes: VolumeSet[];
  members: ChildState[];
  tokens: TokenRecord[];
  replicas: ReplicaRecord[];
  remembered: [key: string, answer: unknown][];
  objects: unknown;
  tasks: { triggers: { handledMs: number }[] };
  formations: Format2Formations;
  parentAccess: AccessEntry[];
  parentContents: NodeContents[];
  parentPublished: PublishedPort[];
  parentImageRetentionMs: number | null;
}

export type Format2Request =
  | ResourceRequest
  | ({ type: 'applyService' } & Named)
  | { type: 'rollbackService'; name: string; to?: number }
  | { type: 'deleteService'; name: string }
  | { type: 'deleteVolume'; owner: string; name: string; child: string }
  | { type: 'removeChild'; child: string };

type Unchanged = 'cleanUp' | 'form' | 'foundGroup' | 'initialise' | 'ownFormation' | 'recovered';

export type Format2Command =
  | Extract<Command, { type: Unchanged | `parent${'Access' | 'Contents' | 'Published'}` }>
  | { type: 'request'; request: Format2Request; idempotencyKey?: string }
  | { type: 'decide'; decisions: Format2Decision[] }
  | {
      type: 'parentDesired';
      all: boolean;
      set: { id: string; service: string; spec: Format2Spec }[];
      unset: string[];
    };
