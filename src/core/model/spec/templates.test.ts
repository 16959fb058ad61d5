// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are templates of services
import { expect, test } from 'vitest';
import { configSchema } from '../../kinds/config/schema.ts';
import { validate } from '../validation.ts';
import { serviceSchema, serviceSpecSchema } from './service.ts';
import { explainMisspelt, withClusterValues, withNodeValues } from './templates.ts';

const cluster = { name: 'garching', labels: { region: 'south' } };
const node = { name: 'n1', labels: { till: '7' } };

function filled(text: string) {
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    env: { VALUE: text },
    files: [{ path: 'a.conf', text }],
  });
  const { spec: result, missing } = withNodeValues(withClusterValues(spec, cluster), node);
  expect(result.files[0]?.text).toBe(result.env.VALUE);
  return missing === null ? result.env.VALUE : `missing: ${missing}`;
}

test.each([
  ['till ${node.labels.till} at ${cluster.name}', 'till 7 at garching'],
  ['${node.name}.${cluster.labels.region}', 'n1.south'],
  ['$${node.name} and $${cluster.name}', '${node.name} and ${cluster.name}'],
  ['${HOME} $$ ${node} ${node.other}', '${HOME} $$ ${node} ${node.other}'],
  // Stored by a release that did not refuse it.
  ['${nod.name} ${node.lables.till}', '${nod.name} ${node.lables.till}'],
  ['$${nod.name} $${node.other} $${HOME}', '${nod.name} ${node.other} $${HOME}'],
  ['${node.labels.door}', 'missing: node.labels.door'],
  ['${cluster.labels.door}', 'missing: cluster.labels.door'],
  ['${node.labels.constructor}', 'missing: node.labels.constructor'],
])('%s becomes %s', (text, expected) => {
  expect(filled(text)).toBe(expected);
});

test.each([
  '${node.lables.till}',
  '${nod.name}',
  '${Node.name}',
  '${clusters.label.region}',
  '${node.labels.}',
  '${node.labels[till]}',
  '${cluster.id}',
])('a manifest with the misspelt %s is refused', (text) => {
  const metadata = { name: 'web' };
  const header = { apiVersion: 'tendril/v1', metadata };
  const common = { runtime: 'process', command: ['web'] };
  const problems = [
    { ...header, kind: 'Service', spec: { ...common, env: { TILL: `a ${text}` } } },
    { ...header, kind: 'Service', spec: { ...common, files: [{ path: 'a.conf', text }] } },
    { ...header, kind: 'Config', spec: { data: { TILL: text } } },
  ].map((manifest) => {
    const result = validate(manifest.kind === 'Config' ? configSchema : serviceSchema, manifest);
    return result.ok ? [] : result.error.map(({ field, message }) => `${field}: ${message}`);
  });
  const message = expect.stringContaining(`${text} is not known; expected \${node.name}, `);
  expect(problems).toEqual([[message], [message], [message]]);
  expect(problems.map(([problem = '']) => problem.split(':')[0])).toEqual([
    'spec.env.TILL',
    'spec.files[0].text',
    'spec.data.TILL',
  ]);
});

test.each(['${HOME} ${PORT:-80}', '${user.name}', '${server.port}', '${node}', '$${node.id}'])(
  'a manifest can contain %s',
  (text) => {
    expect(explainMisspelt(text)).toBeNull();
  },
);

test('a label cannot bring in a template', () => {
  const labels = { till: '$${node.name} ${node.name}' };
  const spec = serviceSpecSchema.parse({
    runtime: 'process',
    command: ['web'],
    env: { OF_NODE: '${node.labels.till}', OF_CLUSTER: '${cluster.labels.till}' },
  });
  const place = { name: 'n1', labels };
  const { env } = withNodeValues(withClusterValues(spec, place), place).spec;
  expect(env).toEqual({ OF_NODE: labels.till, OF_CLUSTER: labels.till });
});
