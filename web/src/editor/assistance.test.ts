import { expect, test } from 'vitest';
import { generateManifestSchema } from '../../../src/cli/manifest/json-schema.ts';
import { completeAt, explainAt } from './assistance.ts';
import type { FieldSchema } from './schema.ts';

const kinds: { then: FieldSchema }[] = JSON.parse(JSON.stringify(generateManifestSchema().allOf));
const reference = {
  schema: { oneOf: kinds.map(({ then }) => then) },
  meanings: { 'spec.configs[].onChange': 'what a change does' },
};
const SERVICE = 'kind: Service\nspec:\n  runtime: container\n';

/** `^` is the cursor. */
const complete = (text: string) =>
  completeAt(reference, text.replace('^', ''), text.indexOf('^'))?.options.map(
    ({ apply, label }) => apply ?? label,
  ) ?? [];
const explain = (text: string) =>
  explainAt(reference, text.replace('^', ''), text.indexOf('^'))?.explanation;

test.each([
  ['^', 'kind: ', 'image: '],
  ['kind: ^', 'Secret', 'spec: '],
  [`${SERVICE}  ^`, 'image: ', 'runtime: '],
  [`${SERVICE}  im^\n  replicas: 2`, 'image: ', 'script: '],
  [`${SERVICE}  im^: nginx`, 'image', 'image: '],
  [`${SERVICE}  replicas: per-^`, 'per-site', 'per-cluster'],
  [`${SERVICE}  ports:\n    - ^`, 'hostPort: ', 'image: '],
  [`${SERVICE}  ports: [{ name: http, ^ }]`, 'hostPort: ', 'name: '],
  [`${SERVICE}---\nspec:\n  ^\nkind: "Site"`, 'timeZone: ', 'image: '],
  ['kind: Application\nspec:\n  resources:\n  - kind: Config\n    spec: {^}', 'data: ', 'image: '],
])('%j is completed with %j, but not with %j', (text, offered, omitted) => {
  expect(complete(text)).toContain(offered);
  expect(complete(text)).not.toContain(omitted);
});

test.each([`${SERVICE}  # im^`, `${SERVICE}  script: |\n    im^`, 'services: {}\n^'])(
  '%j has no completions',
  (text) => expect(complete(text)).toEqual([]),
);

test('a key is explained with its meaning, its values and its default', () => {
  expect(explain(`${SERVICE}  configs: [{ on^Change: none }]`)).toBe(
    'what a change does\nValue: restart | signal | none\nDefault: restart',
  );
  expect(explain(`${SERVICE}  resources: { ^memory: 1 }`)).toContain('such as 64Mi');
  expect(explain(`${SERVICE}  ^replcas: 1`)).toBeUndefined();
});
