/** The schema that `tendril schema` prints, checked with an independent validator. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv } from 'ajv';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { generateManifestSchema } from '../src/cli/manifest/json-schema.ts';
import { ourFiles } from './tidy/source-files.ts';

const ROOT = join(import.meta.dirname, '..');
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

const schema = JSON.parse(JSON.stringify(generateManifestSchema()));
// Strict types are a style rule of Ajv. Unknown keywords and invalid patterns are still errors.
const validate = new Ajv({ strictTypes: false, code: { optimize: false } }).compile(schema);

function errorsOf(manifest: unknown): string[] {
  validate(manifest);
  return (validate.errors ?? []).map(({ instancePath, message }) => `${instancePath} ${message}`);
}

function manifestsIn(text: string): unknown[] {
  return parseAllDocuments(text, { merge: true })
    .map((document) => document.toJS())
    .filter((value) => value?.apiVersion === 'tendril/v1');
}

test('the schema accepts every manifest in examples/', () => {
  const examples = readdirSync(join(ROOT, 'examples'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.yaml'))
    .flatMap((path) => manifestsIn(read(`examples/${path}`)).map((one) => ({ path, one })));
  expect(examples.length).toBeGreaterThan(30);
  for (const { one, path } of examples) expect(errorsOf(one), path).toEqual([]);
});

const manifest = (kind: string, spec: object) => ({
  apiVersion: 'tendril/v1',
  kind,
  metadata: { name: 'web' },
  spec,
});
const container = (fields: object) =>
  manifest('Service', { runtime: 'container', image: 'nginx:1', ...fields });

test.each([
  container({ resources: { cpu: '250m', memory: 1024 }, replicas: 'per-site' }),
  manifest('Service', { runtime: 'python', script: 'pass' }),
  manifest('Task', { runtime: 'python', scriptFile: 'app.py' }),
  manifest('Secret', { dataFiles: { key: 'key.pem' } }),
  manifest('Secret', { data: { user: 'shop' }, dataFiles: { key: 'key.pem' } }),
])('the schema accepts $spec', (valid) => {
  expect(errorsOf(valid)).toEqual([]);
});

test.each([
  ['an unknown kind', manifest('Deployment', {}), '/kind must be equal to one of'],
  ['another version', { ...container({}), apiVersion: 'v1' }, '/apiVersion must be equal'],
  ['an invalid name', { ...container({}), metadata: { name: 'Web_1' } }, '/metadata/name must'],
  ['a misspelt field', container({ replcas: 2 }), '/spec must NOT have additional'],
  ['a field of another runtime', container({ scriptFile: 'a' }), '/spec must NOT have additional'],
  ['a wrong unit', container({ resources: { memory: '64 parsecs' } }), '/memory must match'],
  ['a port out of range', container({ ports: [{ hostPort: 70_000 }] }), 'must be <= 65535'],
  ['no script', manifest('Service', { runtime: 'python' }), "property 'scriptFile'"],
  [
    'two scripts',
    manifest('Service', { runtime: 'python', script: 'pass', scriptFile: 'app.py' }),
    '/spec must match exactly one',
  ],
  ['dataFiles in a config', manifest('Config', { data: {}, dataFiles: {} }), 'additional'],
])('the schema rejects %s', (_, invalid, error) => {
  expect(errorsOf(invalid).join('\n')).toContain(error);
});

interface SchemaNode {
  readonly oneOf?: readonly SchemaNode[];
  readonly anyOf?: readonly SchemaNode[];
  readonly items?: SchemaNode;
  readonly properties?: Readonly<Record<string, SchemaNode>>;
}

function fieldsOf(node: SchemaNode, path: string): string[] {
  return [
    path,
    ...[...(node.oneOf ?? []), ...(node.anyOf ?? [])].flatMap((one) => fieldsOf(one, path)),
    ...(node.items ? fieldsOf(node.items, `${path}[]`) : []),
    ...Object.entries(node.properties ?? {}).flatMap(([name, one]) =>
      fieldsOf(one, `${path}.${name}`),
    ),
  ];
}

const comparisons = readdirSync(join(ROOT, 'docs/coming-from'))
  .map((name) => read(`docs/coming-from/${name}`))
  .join('');

test('the pages about other formats and tools name only fields that exist', () => {
  const pages = read('docs/reference/other-formats.md') + comparisons;
  const kinds: { then: SchemaNode }[] = schema.allOf;
  const known = new Set(kinds.flatMap(({ then }) => fieldsOf(then, '')));
  // The last column of each table is Tendril's.
  const cells = pages.match(/[^|\n]+(?=\|$)/gm) ?? [];
  const named = cells.flatMap((cell) => cell.match(/(?<=`)(spec|metadata)\.[\w.[\]]+/g) ?? []);
  expect(named.length).toBeGreaterThan(50);
  expect(named.filter((field) => !known.has(`.${field}`))).toEqual([]);
});

test('the schema accepts every manifest in the documentation', () => {
  const blocks = ourFiles()
    .filter((path) => /^docs\/(?!adr).*\.md$/.test(path))
    .flatMap((path) => [...read(path).matchAll(/```yaml\n([^`]*tendril\/v1[^`]*)```/g)]);
  const examples = blocks.flatMap(([, text = '']) => manifestsIn(text));
  expect(examples.length).toBeGreaterThan(50);
  // The schema describes only the built-in kinds.
  const headers = examples as { kind: string; metadata?: { name?: string } }[];
  const custom = headers.flatMap(({ kind, metadata }) => (kind === 'Kind' ? metadata?.name : []));
  expect(headers.filter(({ kind }) => !custom.includes(kind)).flatMap(errorsOf)).toEqual([]);
});
