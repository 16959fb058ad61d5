// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { expect, test } from 'vitest';
import { assert } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { encodeMessage } from '../../../core/model/messages/messages.ts';
import { applicationKind } from '../../../services/applications/core/kind.ts';
import { Fleet } from '../../../services/values/core/testing/fleet.ts';
import { expandShop } from './testing/per-site.ts';

/** Applies a project with these variables, and returns the size of the largest message. */
function applyShop(fleet: Fleet, variables: readonly string[]): number {
  const environment = Object.fromEntries(variables.map((text, at) => [`E${at}`, text]));
  const text = JSON.stringify({ services: { pos: { image: 'pos:1', environment } } });
  const expanded = expandShop(fleet.root.core.state, text);
  assert(expanded.ok, JSON.stringify(expanded));
  expect(fleet.root.request(applicationKind.applyRequest(expanded.value))?.ok).toBe(true);
  fleet.run(1_000);
  return Math.max(...fleet.root.saidToChildren.map((one) => Buffer.byteLength(encodeMessage(one))));
}

test('a region is skipped if small patches become large on its own base', () => {
  const fleet = new Fleet('south');
  fleet.apply('ValueSet', 'defaults', { values: { MENU: 'x'.repeat(4_000), TILL: '0' } });
  fleet.apply('Site', 'south', { values: { MENU: 'none' } });
  for (let at = 1; at <= 100; at += 1)
    fleet.apply('Site', `south/s${at}`, { values: { TILL: `${at}` } });
  const largest = applyShop(fleet, ['${TILL}', ...Array(15).fill('${MENU}')]);
  expect(largest).toBeLessThan(limits.uplinkMessageBytes);
  expect(fleet.root.on('south')).toEqual([]);
});

test('a site is skipped if its patch exceeds the limit only in bytes', () => {
  const fleet = new Fleet('graz', 'ulm');
  fleet.apply('ValueSet', 'defaults', { values: { MENU: 'x' } });
  fleet.apply('Site', 'ulm', { values: { MENU: '€'.repeat(4_000) } });
  applyShop(fleet, Array(100).fill('${MENU}'));
  expect(fleet.root.on('graz')).toHaveLength(1);
  expect(fleet.root.on('ulm')).toEqual([]);
});
