/**
 * The constraints of placement. Each one decides whether it is met, and gives the reason when it is
 * not. The filter, the explanations for users and the decision records all use them.
 *
 * The result is yes, no or maybe. Maybe covers what a merged summary no longer shows, and what only
 * the child can see, such as a named node deep inside a cluster. A child that may meet the
 * constraint is worth trying, since it can still refuse.
 */

import { must } from '../base/assert.ts';
import { distanceKm, leastDistanceKm } from '../capacity/geo.ts';
import { GUARD_RULES, type GuardNeed } from '../capacity/guards.ts';
import { chooseVariant } from '../capacity/variant-choice.ts';
import { describeLack } from '../model/conditions.ts';
import type { EngineNeed } from '../model/engine-need.ts';
import { isTrustedLabel } from '../model/labels.ts';
import {
  confirmedValuesOf,
  describePending,
  isConfirmed,
  type LabelClaims,
} from '../model/messages/label-claims.ts';
import { type SummaryGroup, UNCLEAR } from '../model/messages/summary.ts';
import { nameOfVariant, type Variant } from '../model/spec/variant-schema.ts';
import { distanceText } from './amounts.ts';
import { admits } from './dedication.ts';
import type { Candidate, Demand } from './requirement.ts';

export const NO = 0;
export const MAYBE = 1;
export const YES = 2;
export type Certainty = typeof NO | typeof MAYBE | typeof YES;

export type PlacementRefusalKind =
  | 'not_connected'
  | 'cordoned'
  | 'excluded'
  | 'cluster'
  | 'node'
  | 'dedicated'
  | 'no_nodes'
  | 'software'
  | 'host_port'
  | 'architecture'
  | 'runtime'
  | 'labels'
  | 'location'
  | 'pending_label'
  | 'area'
  | 'combination' // each constraint is met by some node, all of them by none
  | 'devices'
  | 'resources';

/** A constraint on the child as a whole. */
export interface CandidateConstraint {
  readonly kind: PlacementRefusalKind;
  /** Whether the constraint may be met later without any change to the demand or the machines. */
  readonly isTemporary: boolean;
  readonly isMet: (demand: Demand, candidate: Candidate) => boolean;
  /**
   * Explains why the constraint is not met. The text completes a sentence that begins with the
   * child's name.
   */
  readonly reason: (demand: Demand, candidate: Candidate) => string;
}

/** `explain` checks these constraints in this order. */
export const CANDIDATE_CONSTRAINTS: readonly CandidateConstraint[] = [
  {
    kind: 'not_connected',
    isTemporary: true,
    isMet: (_, { connected }) => connected,
    reason: () => 'is not connected',
  },
  {
    kind: 'cordoned',
    isTemporary: true,
    isMet: (_, { cordoned }) => !cordoned,
    reason: () => 'is cordoned',
  },
  {
    kind: 'excluded',
    isTemporary: true,
    isMet: ({ exclude }, { name }) => exclude.size === 0 || !exclude.has(name),
    reason: ({ exclude }, { name }) => exclude.get(name) ?? '',
  },
  {
    kind: 'cluster',
    isTemporary: false,
    isMet: ({ cluster }, { kind, name }) =>
      cluster === null || (kind === 'cluster' && name === cluster),
    reason: ({ cluster }) => `is not site ${cluster}`,
  },
  {
    kind: 'node',
    isTemporary: false,
    isMet: (demand, candidate) => demand.node === null || hasNode(demand, candidate) !== NO,
    reason: ({ node }, { kind }) => `${kind === 'node' ? 'is not' : 'has no node'} ${node}`,
  },
  {
    kind: 'dedicated',
    isTemporary: false,
    isMet: ({ namespace }, { dedication }) => admits(dedication, namespace),
    reason: (_, { dedication }) => `is dedicated to namespace ${dedication?.namespace}`,
  },
  {
    kind: 'no_nodes',
    isTemporary: false,
    isMet: (_, { summary }) => summary.groups.length > 0,
    reason: (_, { kind, summary }) => {
      if (kind === 'node') return 'has not reported its resources';
      return summary.unavailable ? 'has only offline or cordoned nodes' : 'has no nodes';
    },
  },
  {
    kind: 'software',
    isTemporary: true,
    isMet: ({ since }, { protocol }) => since <= protocol,
    reason: ({ since }, { protocol }) => `has protocol version ${protocol}, needs ${since}`,
  },
  {
    kind: 'host_port',
    isTemporary: true,
    isMet: (demand, candidate) =>
      demand.hostPorts.length === 0 || usedPort(demand, candidate) === undefined,
    reason: (demand, candidate) => `has port ${usedPort(demand, candidate)} in use`,
  },
];

/**
 * Returns a requested host port that is already in use on the candidate node. Clusters are not
 * checked, because a port that is taken on one of their nodes may be free on another.
 */
function usedPort({ hostPorts }: Demand, { kind, usedHostPorts }: Candidate): string | undefined {
  if (kind === 'cluster') return undefined;
  const port = hostPorts.find((one) => usedHostPorts?.has(one) === true);
  return port?.replace('tcp/', '');
}

/** Whether the candidate is, or contains, the node that the demand names. */
export function hasNode(
  { isNodeHere, node }: Demand,
  { kind, name, summary }: Pick<Candidate, 'name' | 'kind' | 'summary'>,
): Certainty {
  if (node === null) return YES;
  if (kind === 'node') return name === node ? YES : NO;
  if (isNodeHere) return NO;
  if (summary.nodeNames.includes(node)) return summary.nodes === 1 ? YES : MAYBE;
  return summary.namesComplete ? NO : MAYBE;
}

/** A constraint on the nodes of a group, besides their free resources. */
export interface GroupConstraint {
  readonly kind: PlacementRefusalKind;
  /**
   * How the constraint is listed in a message such as "no single node has all of: runtime
   * container, label gpu=yes".
   */
  readonly term: string;
  readonly check: (group: SummaryGroup, candidate: ClaimingChild) => Certainty;
  /**
   * Why no group meets the constraint. Completes a sentence that begins with the name of the child.
   */
  readonly reason: (
    groups: readonly SummaryGroup[],
    kind: Candidate['kind'],
    candidate: ClaimingChild,
  ) => string;
}

type ClaimingChild = Pick<Candidate, 'kind' | 'name' | 'confirmedLabels'>;

export function groupConstraintsOf(
  demand: Pick<
    Demand,
    | 'architectures'
    | 'runtime'
    | 'engine'
    | 'guards'
    | 'labels'
    | 'location'
    | 'area'
    | 'isConfidential'
  >,
): readonly GroupConstraint[] {
  const { architectures, area, engine, guards, labels, location, runtime } = demand;
  return [
    ...(architectures.length > 0 ? [architectureConstraint(architectures)] : []),
    typeof runtime === 'string' ? runtimeConstraint(runtime) : variantConstraint(runtime),
    ...(engine === null ? [] : [engineConstraint(engine)]),
    ...(guards?.needs.map((need) => guardConstraint(need, guards.service)) ?? []),
    ...labels.map(([key, value]) => labelConstraint(key, value)),
    ...(location === null ? [] : [locationConstraint(location)]),
    ...(area === null ? [] : [areaConstraint(area)]),
    ...(demand.isConfidential ? [confirmationConstraint({ labels, location })] : []),
  ];
}

/** It comes last, so it is the reason only for a child whose claims meet the other constraints. */
function confirmationConstraint(demand: Pick<Demand, 'labels' | 'location'>): GroupConstraint {
  return {
    kind: 'pending_label',
    term: 'confirmed labels',
    check: (_, child) => (findUnconfirmed(demand, child).length === 0 ? YES : NO),
    reason: (_groups, _kind, child) => describePending(findUnconfirmed(demand, child), child),
  };
}

/** The labels that the demand asks for, and that are not confirmed for the child. */
export function findUnconfirmed(
  { labels, location }: Pick<Demand, 'labels' | 'location'>,
  { confirmedLabels, kind, name }: ClaimingChild,
): LabelClaims {
  if (!confirmedLabels) return [];
  const claims = labels.map(([key, value]) => `${key}=${value}`);
  const unconfirmed = claims.filter((claim) => !isConfirmed(confirmedLabels, claim));
  if (location === null) return unconfirmed;
  const { mayBeAny, values } = confirmedValuesOf(confirmedLabels, 'location');
  const names = kind === 'cluster' ? [name, ...values] : values;
  const isThere = mayBeAny || names.some((one) => one.toLowerCase() === location);
  return isThere ? unconfirmed : [...unconfirmed, `location=${location}`];
}

function architectureConstraint(accepted: readonly string[]): GroupConstraint {
  const names = accepted.join(' or ');
  return {
    kind: 'architecture',
    term: `architecture ${names}`,
    check: ({ architecture }) =>
      accepted.includes(architecture) ? YES : architecture === UNCLEAR ? MAYBE : NO,
    reason: (groups, kind) => {
      const others = listOf(groups.map(({ architecture }) => architecture));
      return kind === 'node'
        ? `is ${others}, not ${names}`
        : `has no ${names} node (has ${others})`;
    },
  };
}

function runtimeConstraint(runtime: string): GroupConstraint {
  return {
    kind: 'runtime',
    term: `runtime ${runtime}`,
    check: ({ runtimes }) => {
      if (!(runtimes as readonly string[]).includes(runtime)) return NO;
      return runtimes.includes(UNCLEAR) ? MAYBE : YES;
    },
    reason: (groups, kind) => {
      const others = listOf(groups.flatMap(({ runtimes }) => runtimes));
      return `has no ${kind === 'node' ? '' : 'node with '}runtime ${runtime} (has ${others})`;
    },
  };
}

function engineConstraint({ alternatives, purpose }: EngineNeed): GroupConstraint {
  return {
    kind: 'runtime',
    term: `Docker or Podman for ${purpose}`,
    check: (group) => (group.lacksEngine && !chooseVariant(alternatives, group) ? NO : YES),
    reason: () => `needs Docker or Podman for ${purpose}`,
  };
}

/** guards/lack-is-unsuitable */
function guardConstraint({ alternatives, guard }: GuardNeed, service: number): GroupConstraint {
  const lackOf = ({ lacksGuards }: SummaryGroup) => lacksGuards?.find((one) => one.guard === guard);
  return {
    kind: 'runtime',
    term: GUARD_RULES[guard].requirement,
    check: (group) => {
      const lack = lackOf(group);
      if (!lack || chooseVariant(alternatives, group)) return YES;
      if (lack.exempt === null) return MAYBE;
      return lack.exempt.includes(service) ? YES : NO;
    },
    reason: (groups) => describeLack(must(groups.map(lackOf).find(Boolean), 'a lacking guard')),
  };
}

function variantConstraint(variants: readonly Variant[]): GroupConstraint {
  const names = variants.map(nameOfVariant).join(' or ');
  return {
    kind: 'runtime',
    term: `variant ${names}`,
    check: (group) => {
      const { architecture, runtimes } = group;
      if (chooseVariant(variants, group)) return runtimes.includes(UNCLEAR) ? MAYBE : YES;
      const hasRuntime = variants.some(({ runtime }) => runtimes.includes(runtime));
      return architecture === UNCLEAR && hasRuntime ? MAYBE : NO;
    },
    reason: (groups, kind) => {
      const architectures = [...new Set(groups.map(({ architecture }) => architecture))].sort();
      const platforms = architectures.slice(0, 3).map((name) => {
        const alike = groups.filter(({ architecture }) => architecture === name);
        return `${name} with ${listOf(alike.flatMap(({ runtimes }) => runtimes))}`;
      });
      const lack = kind === 'node' ? 'nothing to run' : 'no node for';
      return `has ${lack} variant ${names} (has ${platforms.join('; ')})`;
    },
  };
}

function labelConstraint(key: string, value: string): GroupConstraint {
  return {
    kind: 'labels',
    term: `label ${key}=${value}`,
    check: ({ labels, unclearLabels }) => {
      const actual = labels[key];
      if (actual === value) return YES;
      // Not `!== undefined`: "constructor" is a legal key, which every object inherits.
      if (typeof actual === 'string' || unclearLabels.length === 0) return NO;
      if (isTrustedLabel(key)) return NO; // or a child could claim it by being unclear
      return unclearLabels.includes(key) || unclearLabels.includes(UNCLEAR) ? MAYBE : NO;
    },
    reason: (groups, kind) => {
      const others = groups.flatMap(({ labels }) =>
        Object.hasOwn(labels, key) ? (labels[key] ?? []) : [],
      );
      const present = others.length > 0 ? ` (has ${listOf(others)})` : '';
      const rule =
        kind === 'cluster' && isTrustedLabel(key) ? ', or the site itself lacks this label' : '';
      return `has no ${kind === 'node' ? '' : 'node with '}label ${key}=${value}${present}${rule}`;
    },
  };
}

/**
 * Builds the constraint for edgeIO's cluster location. A cluster matches by its name, and a node by
 * its `location` label.
 */
function locationConstraint(location: string): GroupConstraint {
  return {
    kind: 'location',
    term: `location ${location}`,
    check: ({ labels, unclearLabels }, { kind, name }) => {
      if (kind === 'cluster' && name.toLowerCase() === location) return YES;
      const actual = labels.location;
      if (actual !== undefined) return actual.toLowerCase() === location ? YES : NO;
      return unclearLabels.includes('location') || unclearLabels.includes(UNCLEAR) ? MAYBE : NO;
    },
    reason: (_, kind) => `${kind === 'node' ? 'is not' : 'has no node'} in location ${location}`,
  };
}

function areaConstraint({ center, radiusKm }: NonNullable<Demand['area']>): GroupConstraint {
  const circle = `within ${distanceText(radiusKm)} of ${center.latitude},${center.longitude}`;
  return {
    kind: 'area',
    term: circle,
    check: (group) => {
      if (group.position === undefined) return NO;
      if (leastDistanceKm(center, group.position) > radiusKm + group.radiusKm + 1e-6) return NO;
      const distance = distanceKm(center, group.position);
      if (distance + group.radiusKm <= radiusKm) return YES;
      return distance - group.radiusKm <= radiusKm ? MAYBE : NO;
    },
    reason: (groups) => {
      const distances = groups.flatMap((group) =>
        group.position ? Math.max(0, distanceKm(center, group.position) - group.radiusKm) : [],
      );
      return distances.length === 0
        ? `has no known position, so it is not ${circle}`
        : `is ${distanceText(Math.min(...distances))} away, not ${circle}`;
    },
  };
}

function listOf(names: readonly string[]): string {
  const distinct = [...new Set(names)].filter((name) => name !== UNCLEAR).sort();
  if (distinct.length === 0) return 'none';
  const more = distinct.length - 5;
  return `${distinct.slice(0, 5).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
}
