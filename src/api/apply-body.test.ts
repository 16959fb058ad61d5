import { afterEach, beforeEach, expect, test } from 'vitest';
import { limits } from '../core/base/limits/limits.ts';
import { type ApiRig, call, startApi } from './testing/api-rig.ts';

let rig: ApiRig;
beforeEach(async () => {
  rig = await startApi();
});
afterEach(() => rig.close());

const post = (body: string, type = 'application/yaml') =>
  call(rig, '/v1/apply', { method: 'POST', body, headers: { 'content-type': type } });

const JOB = { api_version: 'v0.1', job_name: 'a_b', image: 'busybox', image_runtime: 'docker' };
const CONFIG = {
  apiVersion: 'tendril/v1',
  kind: 'Config',
  metadata: { name: 'c' },
  spec: { data: { A: 'b' } },
};

test('a file is applied as JSON, and as YAML with several documents', async () => {
  const [job, config] = [JSON.stringify(JOB), JSON.stringify(CONFIG)];
  expect((await post(job, 'application/json')).json.items).toMatchObject([{ name: 'a-b' }]);
  expect((await post(config, 'application/json')).json.items).toMatchObject([{ name: 'c' }]);
  expect((await post(`${job}\n---\n${config}`)).json.items).toMatchObject([
    { kind: 'Service' },
    { kind: 'Config' },
  ]);
});

test('a mistake is reported with the field and the line of the file', async () => {
  const { json } = await post('api_version: v0.1\njob_name: a\nimage: b\nimage_runtime: lxc\n');
  expect(json.error.details).toMatchObject([{ field: 'image_runtime', line: 4 }]);
});

test.each([
  ['the maximum for YAML', `#${' '.repeat(limits.requestYamlBytes)}`],
  ['a key must not be a map', `${'{'.repeat(100)}a${'}'.repeat(100)}`],
  ['too many aliases', 'a: &a { b: 1 }\nc: { <<: [*a, *a] }'],
  ['nested too deeply', `${'['.repeat(200)}${']'.repeat(200)}`],
  ['nested too deeply', `${'['.repeat(2_000)}${']'.repeat(2_000)}`],
  ['Merge sources', '<<: 1'],
  ['the body is empty', '# nothing'],
])('hostile YAML is refused: %s', async (message, body) => {
  const { json, status } = await post(body);
  expect(JSON.stringify(json.error)).toContain(message);
  expect(status).toBeLessThan(500);
  expect(rig.backend.submitted).toEqual([]);
});

test.each(['application/yaml', 'application/json'])(
  'a Compose file as %s is refused with the command that applies it',
  async (type) => {
    const { json } = await post(JSON.stringify({ services: { web: { image: 'nginx' } } }), type);
    expect(json.error.details).toEqual([
      { field: '', message: 'the API does not accept Compose files; use tendril apply -f FILE' },
    ]);
  },
);
