/** The requests about topologies, and those that free nodes send about their cluster. */

import { scopeOfName } from '../../../../core/access/scopes.ts';
import { namespaceOf } from '../../../../core/base/namespaces.ts';
import type {
  RequestDefinitions,
  RequiredPermission,
} from '../../../../core/orchestrator/requests/definition.ts';
import {
  auditAs,
  needsSystemWrite,
  notAudited,
} from '../../../../core/orchestrator/requests/definition.ts';
import {
  auditResource,
  sinceOfResource,
} from '../../../../core/orchestrator/requests/resources.ts';
import { applyTopologies, dissolveTopology } from '../kinds/topology/rules.ts';
import { checkNodeQuota } from '../node-quota.ts';
import type { TopologySpec } from '../topology.ts';
import { refuseDeclaredNames } from './declared-names.ts';
import { refuseCanaryEnd, refuseForeignVolumes } from './foreign-volumes.ts';
import {
  foundCluster,
  orphanTopology,
  promoteTopology,
  reportFormationProblem,
  revertTopology,
} from './formation-requests.ts';

export type MicroCloudRequest =
  /** Several topologies, which are changed together. */
  | {
      readonly type: 'applyTopologies';
      readonly items: readonly {
        readonly name: string;
        readonly labels: Readonly<Record<string, string>>;
        readonly spec: unknown;
      }[];
    }
  /** Promotes the canaries of a topology, so that they replace its old clusters. */
  | { readonly type: 'promoteTopology'; readonly name: string }
  /** Dissolves the canary clusters of a topology. */
  | { readonly type: 'revertTopology'; readonly name: string }
  /**
   * Deletes a topology with its clusters, as `deleteResource` does. With `stopsWork`, their
   * instances stop immediately, even if there is no capacity elsewhere. With `isForced`, so do the
   * instances of the clusters' own users.
   */
  | {
      readonly type: 'dissolveTopology';
      readonly name: string;
      readonly stopsWork: boolean;
      readonly isForced: boolean;
    }
  /** Deletes a topology, and keeps its clusters. */
  | { readonly type: 'orphanTopology'; readonly name: string }
  /** Reports that a free node has founded its cluster and started the cluster's orchestrator. */
  | {
      readonly type: 'foundCluster';
      readonly node: string;
      /** The cluster's first formation number. */
      readonly number: number;
      readonly url: string;
      readonly caFingerprint: string;
      readonly publicKeyFingerprint: string;
    }
  /** Reports that a free node cannot take its role in a formation. */
  | {
      readonly type: 'reportFormationProblem';
      readonly node: string;
      readonly number: number;
      readonly reason: string;
    };

const needs = ({ name }: { readonly name: string }): RequiredPermission[] => [
  ['topologies.write', scopeOfName(name)],
];

export const MICRO_CLOUD_REQUESTS: RequestDefinitions<MicroCloudRequest> = {
  applyTopologies: {
    since: ({ items }) =>
      Math.max(1, ...items.map(({ spec }) => sinceOfResource('Topology', spec))),
    needs: ({ items }) => items.flatMap(needs),
    refuseSender(state, sender, { items }) {
      // The casts are safe: the specs were parsed with the schema of their kind.
      for (const { name, spec } of items) {
        const refusal = refuseDeclaredNames(state, sender, name, spec as TopologySpec);
        if (refusal) return refusal;
      }
      const changes = items.map(({ name, spec }) => ({ name, spec: spec as TopologySpec }));
      return refuseForeignVolumes(state, sender, changes);
    },
    audit: ({ items }) => items.map(({ name }) => auditResource('Topology', name)),
    quota: (state, { items }) =>
      checkNodeQuota(
        state,
        items.map((item) => ({ ...item, kind: 'Topology' })),
      ),
    createsIn: ({ items }) => items.map(({ name }) => namespaceOf(name)),
    apply: applyTopologies,
  },
  promoteTopology: {
    since: 1,
    needs,
    refuseSender: refuseCanaryEnd,
    audit: auditAs('topology', 'promote'),
    quota: null,
    createsIn: null,
    apply: promoteTopology,
  },
  revertTopology: {
    since: 1,
    needs,
    refuseSender: refuseCanaryEnd,
    audit: auditAs('topology', 'revert'),
    quota: null,
    createsIn: null,
    apply: revertTopology,
  },
  orphanTopology: {
    since: 1,
    needs,
    audit: auditAs('topology', 'orphan'),
    quota: null,
    createsIn: null,
    apply: orphanTopology,
  },
  dissolveTopology: {
    since: 1,
    needs,
    refuseSender: (state, sender, { name }) => refuseForeignVolumes(state, sender, [{ name }]),
    audit: ({ isForced: force, name, stopsWork: stop }) => ({
      action: 'delete',
      subject: `topology/${name}`,
      details: { force, stop },
    }),
    quota: null,
    createsIn: null,
    apply: dissolveTopology,
  },
  foundCluster: {
    since: 1,
    needs: needsSystemWrite,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: foundCluster,
  },
  reportFormationProblem: {
    since: 1,
    needs: needsSystemWrite,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: reportFormationProblem,
  },
};
