import { expect, test } from 'vitest';
import { groupRefusals } from './unplaced.ts';

const refusals = (...kinds: string[]) =>
  kinds.map((kind, at) => ({ child: `n${at}`, kind, detail: '' }));
const kindsOf = (...kinds: string[]) => groupRefusals(refusals(...kinds)).map(({ kind }) => kind);

test('the most frequent problem comes first', () => {
  expect(kindsOf('cordoned', 'resources', 'resources')).toEqual(['resources', 'cordoned']);
});

test('nodes that the manifest does not name count only if it names none that exists', () => {
  expect(kindsOf('node', 'node', 'resources')).toEqual(['resources']);
  expect(kindsOf('node', 'node')).toEqual(['node']);
});
