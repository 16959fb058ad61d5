import { expect, onTestFinished, test } from 'vitest';
import { setLimits } from '../../../core/raft/testing/small-limits.ts';
import { Fleet } from '../../values/core/testing/fleet.ts';

function publish(
  fleet: Fleet,
  name: string,
  count: number,
  { at = [] as unknown, first = 'h', command = 'pos' } = {},
) {
  const entries = Array.from({ length: count }, (_, index) => ({
    host: `${first}${index}.${name}.example.org`,
    tls: 'auto',
    at,
  }));
  return fleet.pos({ command: [command], ports: [{}], publish: entries }, name);
}

test('connections/bounded-declarations: a namespace, and all together, have a limit', () => {
  onTestFinished(setLimits({ namespaceDeclaredPorts: 10, declaredPorts: 15 }));
  const fleet = new Fleet('ulm', 'graz');
  fleet.apply('Namespace', 'blog', {});
  expect(publish(fleet, 'a', 5, { at: ['ulm', 'graz'] })).toBe('created');
  expect(publish(fleet, 'b', 1)).toContain('the namespace default would declare 11 published');
  expect(publish(fleet, 'a.blog', 6)).toContain('all namespaces together would declare 16');
  expect(publish(fleet, 'a.blog', 5)).toBe('created');
  // A rollback would bring the ports back.
  expect(publish(fleet, 'a', 1, { command: 'new' })).toBe('changed');
  expect(publish(fleet, 'b', 1)).toContain('would declare 11');
});

test('a per-site entry counts for future sites, and a release that adds none passes', () => {
  onTestFinished(setLimits({ namespaceDeclaredPorts: 200 }));
  const fleet = new Fleet('south');
  fleet.root.isChecked = false;
  expect(publish(fleet, 'a', 2, { at: 'per-site' })).toBe('created');
  expect(publish(fleet, 'b', 1, { first: `\${site.name}.h` })).toContain('would declare 300');
  for (let index = 0; index < 101; index += 1) fleet.apply('Site', `south/s${index}`, {});
  expect(publish(fleet, 'b', 1)).toContain('would declare 203');
  expect(publish(fleet, 'a', 2, { at: 'per-site', first: 'new' })).toBe('changed');
});
