import { describe, expect, it } from 'vitest';
import { lacksOf, matches, parseSelector } from './selector.ts';

const labels = {
  app: 'web',
  'edgeio/job-name': 'a_b',
  empty: '',
  city: 'New York',
  version: '1.10',
  cores: '4',
  memory: '2Gi',
  built: '2024-05-01',
};

function selectorOf(text: string) {
  const selector = parseSelector(text);
  if (!selector.ok) throw new Error(selector.error);
  return selector.value;
}

describe('label selectors', () => {
  it.each<[string, boolean]>([
    ['', true],
    ['app=web', true],
    ['app==web', true],
    ['app = web', true],
    ['app=db', false],
    ['app!=db', true],
    ['gone!=x', true],
    ['gone=x', false],
    ['app', true],
    ['gone', false],
    ['!gone', true],
    ['!app', false],
    ['constructor', false],
    ['empty=', true],
    ['edgeio/job-name=a_b', true],
    ['app in (db,web)', true],
    ['app in (db, cache)', false],
    ['app notin (db)', true],
    ['gone in (x)', false],
    ['gone notin (x)', true],
    ['app=web,!gone,app in (web,db)', true],
    ['app=web,gone', false],
    ['city=New York', true],
  ])('%s', (text, expected) => {
    expect(matches(selectorOf(text), labels)).toBe(expected);
  });

  it.each<[string, boolean]>([
    ['memory>=2GB', true],
    ['memory>=2.5GB', false],
    ['memory>2Gi', false],
    ['memory=2048Mi', true],
    ['memory!=2048Mi', false],
    ['memory in (1Gi,2097152Ki)', true],
    ['memory<=2Gi,memory<2049Mi', true],
    ['cores>=4,cores<10', true],
    ['cores>4', false],
    ['version=1.1', false], // two versions, not one amount
    ['built<2024-10-01', true],
    ['built>=4', false], // a text and an amount have no order
    ['gone<4', false],
  ])('%s compares amounts', (text, expected) => {
    expect(matches(selectorOf(text), labels)).toBe(expected);
  });

  it.each<[string, boolean]>([
    ['memory:1 GB, cores:2, app:web', true],
    ['memory:4GB', false],
    ['app:we', false],
  ])('%s, as edgeIO and c12s write it, has minimum amounts', (text, expected) => {
    expect(matches(selectorOf(text), labels)).toBe(expected);
  });

  it('names what labels lack', () => {
    const selector = selectorOf('app=web,memory>=4GB,gpu,!cores,site in (a,b)');
    expect(lacksOf(selector, labels)).toEqual([
      'memory>=4GB (has 2Gi)',
      'gpu',
      '!cores (has 4)',
      'site in (a,b)',
    ]);
  });

  it('rounds long amounts', () => {
    const node = { memory: '7966360Ki', ram: '2GB', disk: '1073741824B' };
    expect(lacksOf(selectorOf('memory>=16GB,ram>=3GB,disk>2Gi'), node)).toEqual([
      'memory>=16GB (has 7.59Gi)',
      'ram>=3GB (has 2GB)',
      'disk>2Gi (has 1Gi)',
    ]);
  });

  it.each([
    ['=web', '"=web" at character 1: expected a label key before it'],
    ['a, app=a=b', '"app=a=b" at character 4: expected one condition, such as '],
    ['os=linux arch=arm64', '"os=linux arch=arm64" at character 1: expected one condition'],
    ['app in web', '"app in web" at character 1: expected a list, as in site in (a,b)'],
    ['x,  app in (a', '"app in (a" at character 5: expected a list'],
    ['()', 'expected a label key before it'],
  ])('refuses %s and says where it is wrong', (text, problem) => {
    expect(parseSelector(text)).toMatchObject({ error: expect.stringContaining(problem) });
  });
});
