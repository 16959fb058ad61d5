/** The form in which a snapshot stores a service. */
import { readSpec, writeSpec } from '../../model/spec/stored-spec.ts';
import type { AssignmentRecord, ServiceRecord, VersionRecord } from './records.ts';

export type StoredService = Omit<
  ServiceRecord,
  'specs' | 'declared' | 'versions' | 'assignments'
> & {
  assignments?: AssignmentRecord[];
  specs: [number, unknown][];
  declared?: unknown;
  versions?: (Omit<VersionRecord, 'declared'> & { declared?: unknown })[];
};

export function writeService(service: ServiceRecord): object {
  return {
    ...service,
    specs: [...service.specs].map(([generation, spec]) => [generation, writeSpec(spec)]),
    assignments: service.assignments && [...service.assignments.values()],
    declared: service.declared && writeSpec(service.declared),
    versions: service.versions?.map((version) => ({
      ...version,
      declared: version.declared && writeSpec(version.declared),
    })),
  };
}

export function readService(service: StoredService): ServiceRecord {
  const read = (spec: unknown) => (spec === undefined ? undefined : readSpec(spec));
  return {
    ...service,
    specs: new Map(service.specs.map(([generation, spec]) => [generation, readSpec(spec)])),
    assignments: service.assignments && new Map(service.assignments.map((one) => [one.id, one])),
    declared: read(service.declared),
    versions: service.versions?.map((version) => ({
      ...version,
      declared: read(version.declared),
    })),
  };
}
