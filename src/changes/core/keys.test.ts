import { describe, expect, it } from 'vitest';
import { configKind } from '../../core/kinds/config/kind.ts';
import { secretKind } from '../../core/kinds/secret/kind.ts';
import { siteKind } from '../../services/sites/core/kind.ts';
import { withKeys } from './keys.ts';

const current = (spec: object | null) => ({
  name: 'ulm',
  basis: '',
  declared: spec && { labels: { tier: 'shop' }, spec },
});

describe('a change of keys', () => {
  it('keeps the labels, the other fields and the other keys', () => {
    const site = current({ timeZone: 'UTC', values: { A: '1', B: '2', C: '3' } });
    expect(withKeys(siteKind, site, { keys: { A: '', B: null, D: '4' } })).toEqual({
      ok: true,
      value: {
        apiVersion: 'tendril/v1',
        kind: 'Site',
        metadata: { name: 'ulm', labels: { tier: 'shop' } },
        spec: { timeZone: 'UTC', values: { A: '', C: '3', D: '4' } },
      },
    });
  });

  it('warns of an absent key, and leaves the spec as it is', () => {
    const edited = withKeys(siteKind, current({}), { keys: { constructor: null } });
    expect(edited.ok && [edited.value.spec, edited.value.warning]).toEqual([
      {},
      'there is no key constructor to remove',
    ]);
  });

  it('creates a resource only if asked to', () => {
    const keys = { A: '1' };
    expect(withKeys(configKind, current(null), { keys })).toMatchObject({
      error: { code: 'not_found' },
    });
    expect(withKeys(configKind, current(null), { keys, create: {} })).toMatchObject({
      value: { spec: { data: keys } },
    });
  });

  it("does not put one site's key into a secret for other sites", () => {
    const change = { keys: { A: '1' }, create: { site: 'ulm' } };
    expect(withKeys(secretKind, current({ data: {} }), change)).toMatchObject({
      error: { code: 'conflict' },
    });
  });
});
