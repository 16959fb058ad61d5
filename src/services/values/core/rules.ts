import type { ResourceRules } from '../../../core/kinds/kind.ts';
import { KindRecords } from '../../../core/kinds/records.ts';
import { valueLimits } from './limits.ts';
import type { SourceKind } from './resolver.ts';
import type { ValueSetSpec } from './schema.ts';
import { changeSource } from './value-changes.ts';

/** Extends the rules of a kind, so that its changes reach the services that use its inputs. */
export function asInputSource<Spec>(
  kind: SourceKind,
  rules: ResourceRules<Spec>,
): ResourceRules<Spec> {
  return {
    ...rules,
    apply: (state, record, atMs, changes) =>
      changeSource(state, { kind, name: record.name, record }, { atMs, changes }, () =>
        rules.apply(state, record, atMs, changes),
      ),
    delete: (state, name, atMs, changes) =>
      changeSource(state, { kind, name, record: null }, { atMs, changes }, () =>
        rules.delete(state, name, atMs, changes),
      ),
  };
}

const records = new KindRecords('ValueSet', valueLimits.valueSets);

export const valueSetRules = asInputSource<ValueSetSpec>('ValueSet', {
  apply: (state, values, atMs, changes) =>
    records.check(state, values) ?? records.store(state, values, atMs, changes),
  delete: (state, name, _atMs, changes) => records.remove(state, name, changes),
});
