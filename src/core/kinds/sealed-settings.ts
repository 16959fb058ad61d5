/** The rules of a kind that only stores settings, some of which are sealed. */
import { isEqual } from '../base/equal.ts';
import { ok, refused } from '../base/result.ts';
import type { ResourceRules } from './kind.ts';

/** Sealing yields another ciphertext each time, so `comparable` replaces it with its digest. */
export function sealedSettingsRules<Spec>(
  kind: string,
  comparable: (spec: Spec) => object,
): ResourceRules<Spec> {
  const singular = kind.toLowerCase();
  return {
    apply(state, { labels, name, spec }, atMs, changes) {
      const present = state.resource(kind, name);
      const isSame = present && isEqual(comparable(present.spec as Spec), comparable(spec));
      if (isSame && isEqual(present.labels, labels)) return ok({ effect: 'unchanged', name });
      const createdAtMs = present?.createdAtMs ?? atMs;
      state.putResource({ kind, name, labels, spec, createdAtMs, updatedAtMs: atMs });
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${singular}/${name}`, present ? 'changed' : 'created');
      return ok({ effect: present ? 'changed' : 'created', name });
    },

    delete(state, name, _atMs, changes) {
      if (!state.resource(kind, name))
        return refused({ code: 'not_found', what: `${singular} ${name}`, details: [] });
      state.removeResource(kind, name);
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${singular}/${name}`, 'is gone');
      return ok({ effect: 'deleted', name });
    },
  };
}
