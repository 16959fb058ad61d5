/**
 * The form in which a spec crosses the uplink: its long texts and the spec itself are sent once,
 * and named by their digests from then on (docs/reference/uplink.md, "Specs by digest").
 *
 *  - packing/no-secret-in-digest: A digest covers a spec without its ciphertexts, which are sealed
 *    anew and sent with every assignment.
 */
import { SharedTexts } from '../../core/base/collections/shared-texts.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { withCiphertexts, writeSpec } from '../../core/model/spec/stored-spec.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { sha256 } from '../sha256.ts';

interface PackedSpec {
  readonly digest: string;
  /** The stored form, with references in place of its long texts. */
  readonly json: unknown;
  /** The long texts and the JSON of the spec itself, by digest. */
  readonly texts: ReadonlyMap<string, string>;
}

const packedSpecs = new WeakMap<ServiceSpec, PackedSpec>();

/** The result is cached, because thousands of instances can share one spec. */
export function packSpec(spec: ServiceSpec): PackedSpec {
  return packedSpecs.getOrInsertComputed(spec, () => {
    const texts = new SharedTexts(sha256);
    const json = texts.extract(writeSpec(withCiphertexts(spec, [])));
    return { digest: texts.add(JSON.stringify(json)), json, texts: texts.byDigest };
  });
}

/** The specs that a cluster has from its parent: first the newest of each service. */
export function specsFromParent({ services }: OrchestratorState): ServiceSpec[] {
  return [...services.values()]
    .filter(({ owner }) => owner === 'parent')
    .flatMap(({ specs }) => [...specs.values()].map((spec, at) => ({ spec, age: specs.size - at })))
    .sort((a, b) => a.age - b.age)
    .map(({ spec }) => spec);
}
