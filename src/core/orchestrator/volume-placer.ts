/** Finds places for instances with volumes (S6, R9). */
import { type Result, refused } from '../base/result.ts';
import type { ServiceSpec } from '../model/service.ts';
import type { RefusalView } from '../model/views.ts';
import type { Candidate } from '../placement/requirement.ts';
import type { PlacementRequest, PlacementResult } from './placer.ts';
import type { OrchestratorState } from './state.ts';
import {
  deletingVolume,
  type GivenPlace,
  ownerOf,
  refusalsOfKeepers,
  volumePlaces,
} from './volumes.ts';

type Found = Result<PlacementResult, readonly RefusalView[]>;

interface VolumeRequest extends PlacementRequest {
  readonly exclude: ReadonlyMap<string, string>;
  /** The place beside another service. Present data counts more. */
  readonly nearPlace: string | undefined;
}

export class VolumePlacer {
  readonly #state: OrchestratorState;
  /** The places that instances have got in this round. */
  readonly #given = new Map<string, GivenPlace>();

  constructor(state: OrchestratorState) {
    this.#state = state;
  }

  beginRound(): void {
    this.#given.clear();
  }

  /** `findAmong`: finds a place among these children. Empty: among all. */
  find(
    spec: ServiceSpec,
    { exclude: refusing, nearPlace, ...request }: VolumeRequest,
    candidates: Iterable<Candidate>,
    findAmong: (
      request: PlacementRequest,
      exclude: ReadonlyMap<string, string>,
      children: readonly string[],
    ) => Found,
  ): Found {
    const asked = { id: request.instance, service: request.service, place: request.place };
    const { keepers, userAt } = volumePlaces(this.#state, asked, this.#given);
    const owner = ownerOf(this.#state, asked);
    const exclude = new Map(refusing);
    for (const { kind, name } of candidates) {
      const user = userAt(name, kind);
      if (user !== null) exclude.set(name, `has ${user}, which uses the same volumes`);
      const volume = deletingVolume(this.#state, owner, spec, name);
      if (volume !== null)
        exclude.set(name, `has begun to delete it; to finish: tendril delete volume ${volume}`);
    }
    const place = keepers.length > 0 ? request.place : nearPlace;
    const found = findAmong({ ...request, place }, exclude, keepers);
    if (!found.ok)
      return keepers.length > 0 ? refused(refusalsOfKeepers(keepers, found.error, spec)) : found;
    this.#given.set(request.instance, { owner, child: found.value.child });
    return found;
  }
}
