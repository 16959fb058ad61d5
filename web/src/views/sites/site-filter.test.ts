import { expect, test } from 'vitest';
import { siteViewOf } from '../../../../src/services/sites/testing/site-view.ts';
import { filterSites } from './site-filter.ts';

const SITES = [
  siteViewOf('bonn', { labels: { country: 'de', size: 'large' } }),
  siteViewOf('graz', { labels: { country: 'at', size: 'large' }, health: 'degraded' }),
  siteViewOf('jena', { state: 'never-connected', health: 'unknown' }),
  siteViewOf('linz', {
    labels: { country: 'at' },
    health: 'failed',
    reason: 'pos: Printer missing',
  }),
  siteViewOf('ulm', { labels: { country: 'de' }, state: 'offline', health: 'unknown' }),
];

test.each([
  ['', [], 'linz ulm graz jena bonn'],
  ['', ['country=at'], 'linz graz'],
  ['', ['country=at', 'size=large'], 'graz'],
  ['', ['country=at', 'country=de', 'size=large'], 'graz bonn'],
  ['', ['country'], ''],
  ['printer POS', [], 'linz'],
  ['offline', [], 'ulm'],
  ['not joined', [], 'jena'],
  ['large', ['country=de'], 'bonn'],
])('the search %j with the labels %j finds: %s', (search, labels, expected) => {
  const found = filterSites(SITES, search, labels);
  expect(found.map(({ name }) => name).join(' ')).toBe(expected);
});
