/**
 * Finds places for instances with volumes or host folders (state/exclusive-volumes,
 * volumes/follow-own-data, volumes/follow-host-folders, volumes/follow-shared-volumes).
 */

import { must } from '../../core/base/assert.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { hostFoldersOf } from '../../core/model/spec/host-folders.ts';
import { OWN_NODES } from '../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { explainPermanently } from '../../core/placement/explain.ts';
import type { Candidate, Demand } from '../../core/placement/requirement.ts';
import { placeOfInstance } from '../../services/reconcile/core/instance-place.ts';
import type { PlacementRequest, PlacementResult } from '../../services/scheduling/core/placer.ts';
import { findAwaitedVolumes, mayAwaitVolumes } from './known-data.ts';
import { type FolderHomes, findFolderHomes, isRestoredWithoutData } from './shared-folders.ts';
import { findSharedHomes, findVolumeElsewhere } from './shared-volumes.ts';
import { describeMeantData, findMeantData } from './unmounted-data.ts';
import {
  deletingVolume,
  describeVolumes,
  type GivenPlace,
  isStateful,
  ownerOf,
  refusalsOfKeepers,
  volumePlaces,
} from './volumes.ts';

type Found = Result<PlacementResult, readonly RefusalView[]>;

interface VolumeRequest extends PlacementRequest {
  readonly exclude: ReadonlyMap<string, string>;
  /** The place required by a `near` constraint. Existing data takes precedence over it. */
  readonly nearPlace: string | undefined;
  readonly demand: Demand;
}

/** The kinds of refusal that result from the service's own placement constraints and namespace. */
const BY_PLACEMENT: readonly string[] = [
  'cluster',
  'node',
  'dedicated',
  'labels',
  'location',
  'area',
];

export class VolumePlacer {
  readonly #state: OrchestratorState;
  /** The places given to instances in this round. */
  readonly #given = new Map<string, GivenPlace>();

  constructor(state: OrchestratorState) {
    this.#state = state;
  }

  beginRound(): void {
    this.#given.clear();
  }

  /** Whether `find` and `notePlace` apply to instances of this spec. */
  handles(spec: ServiceSpec, { service }: PlacementRequest): boolean {
    return (
      isStateful(this.#state, service, spec) ||
      hostFoldersOf(spec).length > 0 ||
      mayAwaitVolumes(this.#state, service, spec)
    );
  }

  /**
   * Places an instance where its data is, or returns null if no data constrains it. `findAmong`
   * finds a place among the given children, or among all of them if the list is empty.
   */
  find(
    spec: ServiceSpec,
    { exclude: refusing, demand, nearPlace, ...request }: VolumeRequest,
    all: Iterable<Candidate>,
    findAmong: (
      request: PlacementRequest,
      exclude: ReadonlyMap<string, string>,
      children: readonly string[],
    ) => Found,
  ): Found | null {
    const hasData = isStateful(this.#state, request.service, spec);
    const asked = { id: request.instance, service: request.service, place: request.place };
    const candidates = [...all];
    const { keepers, userAt } = hasData
      ? volumePlaces(this.#state, asked, this.#given)
      : { keepers: [], userAt: () => null };
    const service = must(this.#state.services.get(request.service), 'a service');
    const isEligible = this.#eligibilityOf(request, demand, candidates);
    const own = { children: keepers, what: `its ${describeVolumes(spec)}` };
    const query = { ...asked, spec, given: this.#given };
    const kept = findSharedHomes(this.#state, query, own, isEligible);
    if (!kept.ok) return kept;
    const isNew = kept.value.children.length === 0;
    const volumeDemand = { service, spec, demand, place: request.place, isNew };
    const awaited = findAwaitedVolumes(this.#state, volumeDemand);
    if (awaited) return refused([awaited]);
    const owner = ownerOf(this.#state, asked);
    const exclude = new Map(refusing);
    for (const { kind, name } of candidates) {
      const user = userAt(name, kind, spec);
      if (user !== null) exclude.set(name, `still runs ${user}, which uses the same volumes`);
      const volume = deletingVolume(this.#state, owner, spec, name);
      if (volume !== null) exclude.set(name, `is deleting the volume ${volume}`);
    }
    const homes = isNew ? this.#findHomes(spec, request, isEligible) : kept;
    if (!homes.ok) return homes;
    const { children, what } = homes.value;
    if (!hasData && children.length === 0) return null;
    const place = children.length > 0 ? request.place : nearPlace;
    const found = findAmong({ ...request, place }, exclude, children);
    if (found.ok || children.length === 0) return found;
    return refused(refusalsOfKeepers(this.#state, children, found.error, what));
  }

  /**
   * Why a successor may not take the place of `old`: a shared volume, or after a restore any of its
   * data, may be at another child. Empty if it may.
   */
  findDataElsewhere(
    successor: InstanceRecord,
    old: InstanceRecord,
    demand: Demand,
  ): readonly RefusalView[] {
    const state = this.#state;
    const { id, service: key } = successor;
    const spec = state.specOf(successor);
    const isRestored = isRestoredWithoutData(state, old);
    if (!isRestored && spec.volumes.length === 0) return [];
    const place = placeOfInstance(state, spec, old);
    const query = { id, service: key, place, spec, given: this.#given, replaces: old.id };
    const elsewhere = findVolumeElsewhere(state, query, old.child ?? '');
    if (elsewhere) return [elsewhere];
    if (!isRestored) return [];
    const { keepers } = isStateful(state, key, spec)
      ? volumePlaces(state, { id, service: key, place }, this.#given)
      : { keepers: [] };
    if (keepers.length > 0)
      return refusalsOfKeepers(state, keepers, [], `its ${describeVolumes(spec)}`);
    const service = must(state.services.get(key), 'a service');
    const awaited = findAwaitedVolumes(state, { service, spec, demand, place, isNew: true });
    return awaited ? [awaited] : [];
  }

  /** Records a placement, so that the following ones of this round take it into account. */
  notePlace(spec: ServiceSpec, { instance: id, service }: PlacementRequest, child: string): void {
    this.#given.set(id, { owner: ownerOf(this.#state, { id, service }), service, spec, child });
  }

  #findHomes(
    spec: ServiceSpec,
    { instance: id, place, service }: PlacementRequest,
    isEligible: (child: string) => boolean,
  ): Result<FolderHomes, readonly RefusalView[]> {
    if (place !== undefined && place !== OWN_NODES) return ok({ children: [], what: '' });
    const given = [...this.#given].flatMap(([other, one]) => (other === id ? [] : one));
    const homes = findFolderHomes(this.#state, { id, service, spec, given, isEligible });
    if (!homes.ok || homes.value.children.length > 0) return homes;
    // Only the node that has unmounted data can hand it over, if a person asks for that.
    const user = { owner: ownerOf(this.#state, { id, service }), spec };
    const meant = findMeantData(this.#state, user).find(({ child }) => isEligible(child));
    return meant ? ok({ children: [meant.child], what: describeMeantData(meant) }) : homes;
  }

  /** Returns a test of whether the service's own placement constraints allow a child. */
  #eligibilityOf(
    { place }: PlacementRequest,
    demand: Demand,
    candidates: readonly Candidate[],
  ): (child: string) => boolean {
    let byName: ReadonlyMap<string, Candidate> | undefined;
    return (child) => {
      byName ??= new Map(candidates.map((candidate) => [candidate.name, candidate]));
      const kind = this.#state.children.get(child)?.record.kind;
      if (place === OWN_NODES && kind !== 'node') return false;
      const candidate = byName.get(child);
      if (candidate)
        return !BY_PLACEMENT.includes(explainPermanently(demand, candidate)?.kind ?? '');
      // Only the child's name can be checked here. When in doubt, treat it as eligible, so that the
      // instance waits for it.
      return (demand.cluster ?? (kind === 'node' ? demand.node : null) ?? child) === child;
    };
  }
}
