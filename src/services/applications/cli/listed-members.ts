/** The members of an application, as its manifest and its view list them. */
import { shortName } from '../../../core/base/namespaces.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';

export type ListedMember = Pick<Resource, 'kind' | 'metadata' | 'spec'>;

export interface NamedSpec {
  /** Without the namespace. */
  readonly name: string;
  readonly spec: ServiceSpec;
}

export function servicesOf(members: readonly ListedMember[]): NamedSpec[] {
  return members.flatMap(({ kind, metadata, spec }) =>
    // The cast is safe, because the spec was parsed with the schema of its kind.
    kind === 'Service' ? { name: shortName(metadata.name), spec: spec as ServiceSpec } : [],
  );
}
