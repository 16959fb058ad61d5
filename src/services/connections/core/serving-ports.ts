/**
 * The published ports of the version that a site serves. The declaring orchestrator lists only the
 * ports of the latest version, which a held, pinned or rolled-back site does not run.
 *
 * Invariant:
 *  - connections/ports-follow-serving: A port that a per-site or per-node service publishes at a
 *    site leads to that service for as long as the site serves the version with that port.
 */
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { ABOVE } from '../../../core/model/messages/connections.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import {
  hasSiteName,
  hostAtSite,
  isRoute,
  PER_SITE,
  portOf,
} from '../../../core/model/spec/publish.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { ownInstancesOf } from '../../maintenance/core/switches.ts';
import { haveOneOwner, isRepeated, overlaps } from './share-port.ts';

/** Keeps only the places at or below `child`, because a site does not know its own path. */
export function withPortsOfChild(spec: ServiceSpec, key: string, child: string): ServiceSpec {
  if (spec.publish.length === 0 || !isForEachPlace(spec)) return spec;
  const { level } = splitServiceKey(key);
  const isBelow = (place: string) => place.split('/')[level] === child;
  const publish = spec.publish.map((one) =>
    one.at === PER_SITE ? one : { ...one, at: one.at.filter(isBelow) },
  );
  return { ...spec, publish };
}

/** The ports that the service's serving version publishes at this site. */
export function findServingPorts(state: OrchestratorState, key: string): PublishedPort[] {
  const service = state.services.get(key);
  if (!service || service.deleting) return [];
  if (![...service.specs.values()].some(({ publish }) => publish.length > 0)) return [];
  const serving = ownInstancesOf(state, service).find(
    (one) => one.child && !one.isStaging && !one.lost,
  );
  const spec = serving && state.specOf(serving);
  if (!spec || !isForEachPlace(spec)) return [];
  const { level, name } = splitServiceKey(key);
  const isHere = (places: readonly string[]) =>
    level === 0
      ? places.length === 0 || places.includes(state.name)
      : places.some((place) => place.split('/').length === level);
  return spec.publish
    .filter(({ at }) => at === PER_SITE || isHere(at))
    .map((entry) => ({
      at: '',
      port: portOf(entry),
      ...(entry.host && { host: hostAtSite(entry.host, state.name) }),
      proxyProtocol: entry.proxyProtocol,
      service: ABOVE.repeat(level) + name,
      staysInSite: true,
      ...(isRoute(entry) && { path: entry.path ?? '/' }),
      ...(entry.trustedProxies && { trustedProxies: entry.trustedProxies }),
      ...(hasSiteName(entry.host) && { site: '' }),
    }));
}

/**
 * Adds the serving ports that `listed` lacks, and drops the ports that would take their place. A
 * route stays only while its host is listed, because the site has no other certificate for it.
 */
export function withServingPorts(
  listed: readonly PublishedPort[],
  serving: readonly PublishedPort[],
): PublishedPort[] {
  const isSame = (a: PublishedPort, b: PublishedPort) =>
    compete(a, b) && isRepeated(a, b) && a.proxyProtocol === b.proxyProtocol;
  const byService = new Map<string, PublishedPort[]>();
  for (const one of listed)
    if (one.at === '' && !byService.get(one.service)?.push(one)) byService.set(one.service, [one]);
  const kept = serving
    .filter((one) => !byService.get(one.service)?.some((other) => isSame(one, other)))
    .flatMap((one) => {
      if (!one.path) return one;
      const { certificate } =
        listed.find(
          (other) =>
            other.at === '' && other.host === one.host && other.path && haveOneOwner(one, other),
        ) ?? {};
      return certificate ? { ...one, certificate } : [];
    });
  // A port of the parent never displaces one that the site has declared itself.
  const isDisplaced = (one: PublishedPort) =>
    kept.some(
      (other) =>
        compete(one, other) && one.service.startsWith(ABOVE) === other.service.startsWith(ABOVE),
    );
  return [...listed.filter((one) => !isDisplaced(one)), ...kept];
}

function compete(a: PublishedPort, b: PublishedPort): boolean {
  return a.at === b.at && a.port === b.port && overlaps(a, b);
}
