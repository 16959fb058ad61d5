import type { ResourceKind } from '../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import { issuerColumns } from './columns.ts';
import {
  ISSUER,
  type IssuerSpec,
  type IssuerView,
  issuerSchema,
  issuerViewSchema,
} from './schema.ts';

export const issuerKind: ResourceKind<IssuerSpec, IssuerView> = {
  kind: ISSUER,
  since: 1,
  singular: 'certificateissuer',
  plural: 'certificateissuers',
  short: ['issuer'],
  permissions: { read: 'system.read', write: 'system.write' },
  summary: 'the certificate authority for hosts with tls: auto',
  schema: issuerSchema,
  viewSchema: issuerViewSchema,
  columns: issuerColumns,
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: ISSUER,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: ISSUER, name }),
  views: ({ state }) => state.resourcesOf(ISSUER).map(issuerView),
  view(name, { state }) {
    const record = state.resource(ISSUER, name);
    return record ? issuerView(record) : null;
  },
};

function issuerView({ createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord): IssuerView {
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, spec: spec as IssuerSpec };
}
