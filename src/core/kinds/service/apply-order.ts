/**
 * The order in which the services of one request are applied. A service comes after the services
 * that use it with `near`, so those wait and all start together with the last one
 * (connections/placed-together).
 */
import { type SpecWithMounts, sharesFolder } from '../../model/spec/host-folders.ts';
import type { Nearness } from '../../model/spec/nearness.ts';
import { type DeclaredVolume, findCommonVolumes } from '../../model/spec/volume.ts';

interface NamedService {
  readonly metadata: { readonly name: string };
  readonly spec: SpecWithMounts & {
    readonly volumes?: readonly DeclaredVolume[];
    readonly sharedWith?: readonly string[] | undefined;
    readonly uses: readonly { readonly service: string; readonly near?: Nearness | undefined }[];
  };
}

export function inApplyOrder<T extends NamedService>(services: readonly T[]): T[] {
  const byName = new Map(services.map((service) => [service.metadata.name, service]));
  const seen = new Set<T>();
  const reversed: T[] = [];
  // Visit depth first, so that even in a cycle, the last service to be applied is one that an
  // earlier service uses.
  const visit = (service: T) => {
    if (seen.has(service)) return;
    seen.add(service);
    for (const { near, service: name } of service.spec.uses) {
      const used = near === undefined ? undefined : byName.get(name);
      if (used) visit(used);
    }
    reversed.push(service);
  };
  for (const service of groupByData(services).toReversed()) visit(service);
  const ordered = reversed.toReversed();
  // Apply shared services first, because another namespace can refer to a service only once it is
  // shared.
  const isShared = ({ spec }: T) => spec.sharedWith !== undefined;
  return [...ordered.filter(isShared), ...ordered.filter((service) => !isShared(service))];
}

/**
 * Puts each service right after one with which it shares a host folder or a volume. The first
 * services are placed before the last ones are known, so two writers would otherwise go to
 * different nodes before the service that reads from both arrives (volumes/follow-host-folders).
 */
function groupByData<T extends NamedService>(services: readonly T[]): T[] {
  const ordered = new Set<T>();
  const add = (service: T) => {
    if (ordered.has(service)) return;
    ordered.add(service);
    for (const other of services) if (sharesData(service, other)) add(other);
  };
  for (const service of services) add(service);
  return [...ordered];
}

function sharesData(one: NamedService, other: NamedService): boolean {
  const volumesOf = ({ metadata, spec: { volumes = [] } }: NamedService) => ({
    service: metadata.name,
    volumes,
  });
  const common = findCommonVolumes(volumesOf(one), volumesOf(other));
  return common.length > 0 || sharesFolder(one.spec, other.spec);
}
