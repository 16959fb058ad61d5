/** The leader's checks, together with the state machine. */
import { beforeEach, describe, expect, test } from 'vitest';
import { findBuiltInKind, KINDS, kindNames } from '../../../cli/kinds.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { customKind } from '../../../core/kinds/custom/kind.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import { resolveNames } from '../../../core/kinds/resolve-names.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { customKindHooks } from './replica.ts';

const ANY = { type: 'object' };
const WITH_PRICE = { type: 'object', required: ['price'] };
let root: TestOrchestrator;

beforeEach(async () => {
  root = new TestOrchestrator();
  await apply('Kind', 'Tag', { schema: ANY });
  await apply('Namespace', 'shop', {});
});

function requestOf(kind: string, name: string, spec: object, labels = {}): ClientRequest {
  const known = must(kindNamed(kind), kind);
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name, labels }, spec };
  const resolved = resolveNames(known.schema.parse(manifest), 'default');
  const resource = must(resolved.ok ? resolved.value : null, 'a valid resource');
  return known.applyRequest({ ...resource.metadata, spec: resource.spec });
}

const check = (request: ClientRequest, parts?: ClientRequest[]) =>
  customKindHooks.prepareRequest(request, { state: root.core.state, isDryRun: false, parts });

function commit(checked: Awaited<ReturnType<typeof check>>): string {
  const result = checked.ok ? must(root.request(checked.value), 'an answer') : checked;
  return result.ok ? result.value.effect : `${result.error.code}: ${result.error.what}`;
}

const apply = async (...words: Parameters<typeof requestOf>) =>
  commit(await check(requestOf(...words)));
const send = (value: ClientRequest) => commit({ ok: true, value });
const remove = (kind: string, name: string) => send({ type: 'deleteResource', kind, name });
const report = (observedGeneration: number, more = {}) =>
  send({ type: 'writeStatus', kind: 'Tag', name: 'a', observedGeneration, status: {}, ...more });
const view = () => customKind('Tag').view('a', root.core.viewContext(0));

describe('names', () => {
  test('no word that commands know can be registered, as a name or as a plural', async () => {
    for (const word of [...KINDS, ...kindNames().split(/[,;] /)]) {
      expect(findBuiltInKind(word, KINDS)).toBeDefined();
      const refusal = `conflict: the name ${word} is built in; choose another`;
      expect(await apply('Kind', word.toUpperCase(), { schema: ANY })).toBe(refusal);
      expect(await apply('Kind', 'Free', { plural: word, schema: ANY })).toBe(refusal);
    }
  });

  test.each([['TAG'], ['Tags'], ['Label', 'tag']])('%s clashes with Tag', async (name, plural?) => {
    expect(await apply('Kind', name, { plural, schema: ANY })).toContain('kind Tag already has');
  });

  test('a misspelt permission is refused with the valid ones', () => {
    expect(() => requestOf('Role', 'a', { permissions: ['Tag.reed'] })).toThrow('services.read');
  });

  test('a resource, a role and a quota need a registered kind', async () => {
    expect(await apply('Tga', 'a', {})).toBe('unknown_kind: Tga');
    expect(await apply('Role', 'a', { permissions: ['Secret.read'] })).toBe('unknown_kind: Secret');
    expect(await apply('Namespace', 'a', { quota: { kinds: { Tga: 1 } } })).toBe(
      'unknown_kind: Tga',
    );
  });
});

test.each([
  [{ text: 'a'.repeat(limits.customSpecBytes) }, 'bytes as JSON'],
  [JSON.parse(`${'{"a":'.repeat(50_000)}1${'}'.repeat(50_000)}`), 'levels deep'],
  [{ number: Infinity }, 'cannot store'],
  [JSON.parse('{"a":{"__proto__":1}}'), '__proto__'],
])('a spec and a schema are bounded JSON: %#', (json, message) => {
  expect(() => requestOf('Tag', 'a', json)).toThrow(message);
  expect(() => requestOf('Kind', 'Tag', { schema: json })).toThrow(message);
});

test('kinds/status-is-separate, and a status names its generation', async () => {
  await apply('Tag', 'a', { price: 1 });
  expect([report(2), report(1, { createdAtMs: -1 })]).toEqual([
    expect.stringMatching(/^conflict/),
    'not_found: Tag a',
  ]);
  const before = view();
  expect([report(1, { status: { shown: 1 } }), report(1, { status: { shown: 1 } })]).toEqual([
    'changed',
    'unchanged',
  ]);
  expect(view()).toEqual({ ...before, observedGeneration: 1, status: { shown: 1 } });
  await apply('Tag', 'a', { price: 2 });
  await apply('Tag', 'a', { price: 2 }, { aisle: '4' });
  expect(view()).toMatchObject({ generation: 2, observedGeneration: 1, status: { shown: 1 } });
  expect([report(2), report(1)]).toEqual(['changed', expect.stringMatching(/^conflict/)]);
  const { state } = root.core;
  const restored = OrchestratorState.fromJSON(JSON.parse(JSON.stringify(state)), state.hash);
  expect(restored.resourcesOf('Tag')).toEqual(state.resourcesOf('Tag'));
});

describe('kinds/resources-match-schema', () => {
  test('a schema that a resource violates is refused, unless the change replaces it', async () => {
    await apply('Tag', 'a', {});
    const kind = requestOf('Kind', 'Tag', { schema: WITH_PRICE });
    const details = [{ field: 'Tag/a', message: 'spec.price is missing' }];
    expect(await check(kind)).toMatchObject({ error: { code: 'schema_conflict', details } });
    expect(commit(await check(kind, [kind, requestOf('Tag', 'a', {})]))).toBe('changed');
    expect(await apply('Tag', 'a', {})).toBe('invalid_manifest: ');
  });

  test.each([0, 1])('of a schema and a resource that race, only one is stored: %i', async (at) => {
    const both = [
      await check(requestOf('Kind', 'Tag', { schema: WITH_PRICE })),
      await check(requestOf('Tag', 'a', {})),
    ];
    const [, second] = (at === 0 ? both : both.toReversed()).map(commit);
    expect(second).toContain('has changed during the request');
  });

  test('a kind is deleted after its resources and roles, and a namespace too', async () => {
    await apply('Tag', 'a.shop', { nodes: 'is not special here' });
    await apply('Role', 'tagger', { permissions: ['Tag.write'] });
    expect(remove('Namespace', 'shop')).toBe('namespace_not_empty: shop has tag a');
    expect(remove('Kind', 'Tag')).toContain('still has resources (1)');
    remove('Tag', 'a.shop');
    expect(remove('Kind', 'Tag')).toContain('is used by role tagger');
    remove('Role', 'tagger');
    expect(remove('Kind', 'Tag')).toBe('deleted');
  });
});

test('kinds/replay-validates-nothing: what another validator has accepted is stored', async () => {
  const accepted = async (request: ClientRequest, spec: object) => {
    const checked = await check(request);
    return checked.ok && checked.value.type === 'applyResource' && send({ ...checked.value, spec });
  };
  const schema = { ...WITH_PRICE, newKeyword: true };
  expect(await accepted(requestOf('Kind', 'Tag', { schema: ANY }), { schema })).toBe('changed');
  await apply('Kind', 'Tag', { schema: WITH_PRICE });
  expect(await accepted(requestOf('Tag', 'a', { price: 1 }), {})).toBe('created');
});

test('a quota limits the new resources of one kind in one namespace', async () => {
  await apply('Namespace', 'shop', { quota: { kinds: { Tag: 1 } } });
  await apply('Tag', 'a.shop', {});
  expect(await apply('Tag', 'b.shop', {})).toMatch(/^quota_exceeded: .*1 of 1 in use/);
  expect(await apply('Tag', 'a.shop', { price: 1 })).toBe('changed');
  expect(await apply('Tag', 'b', {})).toBe('created');
  expect(await apply('Tag', 'b.blog', {})).toBe('namespace_missing: blog');
});

test('the numbers of kinds and of their resources are limited', async () => {
  const fill = (kind: string, count: number, spec: object) => {
    const record = { kind, labels: {}, spec, createdAtMs: 0, updatedAtMs: 0 };
    for (let at = 0; at < count; at += 1)
      root.core.state.putResource({ ...record, name: `x${at}` });
  };
  root.isChecked = false;
  fill('Kind', limits.customKinds - 1, { schema: ANY });
  fill('Tag', limits.customResources, {});
  expect(await apply('Kind', 'More', { schema: ANY })).toMatch(/^limit_reached/);
  expect(await apply('Tag', 'a', {})).toMatch(/^limit_reached/);
});
