import { mkdir, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { refused } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import { formatDetail } from '../texts/error-details.ts';
import { parseManifests } from './parse-manifests.ts';
import { readManifests } from './read-manifests.ts';

let directory = '';
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'tendril-manifest-'));
});
afterEach(() => rm(directory, { recursive: true }));

const shellWith = (stdin = '') => ({
  cwd: directory,
  home: directory,
  env: {},
  stdin: Readable.from([Buffer.from(stdin)]),
  stderr: new PassThrough(),
});

async function read(text: string) {
  await writeFile(join(directory, 'web.yaml'), text);
  return readManifests(shellWith(), ['web.yaml']);
}

async function findings(reading: Promise<unknown>): Promise<string[]> {
  const error = await reading.then(
    () => expect.fail('it was accepted'),
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(CodedError);
  return error instanceof CodedError ? error.details.map(formatDetail) : [];
}

const good = `apiVersion: tendril/v1
kind: Service
metadata:
  name: web
spec:
  runtime: process
  command: [sleep, "1"]
`;

describe('valid manifests', () => {
  it('reads several documents, with the first line of each, and converts units into numbers', async () => {
    const manifests = await read(
      `# two\n---\n${good}  resources: {memory: 64Mi}\n---\n---\n${good.replace('name: web', 'name: api')}`,
    );
    expect(
      manifests.map(({ resource, file, line }) => [resource.metadata.name, file, line]),
    ).toEqual([
      ['web', 'web.yaml', 3],
      ['api', 'web.yaml', 13],
    ]);
    expect(manifests[0]?.resource.spec).toMatchObject({ resources: { memory: 64 * 2 ** 20 } });
  });

  it('reads the manifests of a directory in the order of names, standard input and JSON', async () => {
    await mkdir(join(directory, 'all'));
    const json = {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'j' },
      spec: { runtime: 'process', command: ['x'] },
    };
    await writeFile(join(directory, 'all/b.json'), JSON.stringify(json));
    await writeFile(join(directory, 'all/a.yml'), good);
    await writeFile(join(directory, 'all/README.md'), 'not: [yaml');
    const manifests = await readManifests(shellWith(good.replace('name: web', 'name: in')), [
      'all',
      '-',
    ]);
    expect(manifests.map(({ resource, file }) => [resource.metadata.name, file])).toEqual([
      ['web', 'all/a.yml'],
      ['j', 'all/b.json'],
      ['in', 'stdin'],
    ]);
  });

  it('reads a script, relative to the manifest', async () => {
    await writeFile(join(directory, 'x.py'), 'print("é")\n');
    await mkdir(join(directory, 'sub'));
    await writeFile(
      join(directory, 'sub/py.yaml'),
      'apiVersion: tendril/v1\nkind: Service\nmetadata: {name: py}\nspec: {runtime: python, scriptFile: ../x.py}\n',
    );
    const [manifest] = await readManifests(shellWith(), ['sub/py.yaml']);
    expect(manifest?.resource.spec).toMatchObject({ runtime: 'python', script: 'print("é")\n' });
  });

  it('turns moduleFile into an artifact, which the task uses', async () => {
    await writeFile(join(directory, 'x.wasm'), 'abc');
    const [artifact, task] = await read(
      'apiVersion: tendril/v1\nkind: Task\nmetadata: {name: a}\nspec: {runtime: wasm, moduleFile: ./x.wasm}\n',
    );
    expect(artifact).toMatchObject({
      resource: { kind: 'Artifact', metadata: { name: 'a-module' }, spec: { bytes: 3 } },
      contentsPath: join(directory, 'x.wasm'),
    });
    expect(task?.resource.spec).toMatchObject({
      module: 'x.wasm',
      artifacts: [{ name: 'a-module', path: 'x.wasm' }],
    });
  });

  it("reads edgeIO's listing 3.1 unchanged", async () => {
    const [manifest] = await read(`api_version: v0.1
job_name: image_detection
image: quay.io/codait/max-object-detector
image_runtime: docker
requirements:
    cpu: 2 # cores
    memory: 1000 # in MB
cluster_location: Garching
worker_node: e580
`);
    expect(manifest?.resource.metadata.name).toBe('image-detection');
    expect(manifest?.resource.spec).toMatchObject({
      placement: { location: 'Garching', node: 'e580' },
    });
  });

  it('reads a Docker Compose file, with the files that it names', async () => {
    await writeFile(join(directory, '.env'), 'TAG=1.4\nLEVEL=debug\n');
    await writeFile(join(directory, 'web.env'), 'GREETING=hello\n');
    await writeFile(join(directory, 'token.txt'), 's3cret');
    await mkdir(join(directory, 'conf'));
    await writeFile(join(directory, 'conf/a'), '');
    await writeFile(
      join(directory, 'compose.yaml'),
      `version: "3"
name: shop
services:
  my_web:
    image: web:\${TAG}
    env_file: web.env
    environment: [LEVEL]
    volumes: ["./web.env:/etc/web:ro", "./conf:/conf:ro"]
    secrets: [token]
secrets: { token: { file: ./token.txt } }
`,
    );
    const shell = { ...shellWith(), env: { LEVEL: 'info' } };
    const [application] = await readManifests(shell, ['compose.yaml']);
    expect(application?.resource).toMatchObject({
      kind: 'Application',
      metadata: { name: 'shop' },
    });
    const manifests = application?.members ?? [];
    expect(manifests.map(({ line, resource }) => [resource.kind, line])).toEqual([
      ['Artifact', 8],
      ['Secret', 10],
      ['Service', 4],
    ]);
    expect(manifests[0]).toMatchObject({
      resource: { metadata: { name: 'shop-files-conf' }, spec: { folder: true } },
      contentsPath: join(directory, 'conf'),
    });
    expect(manifests[2]?.resource).toMatchObject({
      metadata: { name: 'shop-my-web' },
      spec: {
        image: 'web:1.4',
        env: { GREETING: 'hello', LEVEL: 'info' },
        files: [{ path: '/etc/web', text: 'GREETING=hello\n' }],
        artifacts: [{ name: 'shop-files-conf', path: '/conf' }],
      },
    });
    expect(String(shell.stderr.read())).toBe(
      'note: compose.yaml:1:1: version: has no effect, as in Docker Compose\n',
    );
  });

  it.each([
    [['app'], 'site', ''],
    [['app/compose.yaml', 'app/compose.override.yaml'], 'site', ''],
    [['app/compose.yaml'], 'base', 'compose.override.yaml is not read'],
  ])('merges Compose files as Docker Compose does: %j', async (paths, user, note) => {
    await mkdir(join(directory, 'app'));
    await writeFile(
      join(directory, 'app/compose.yaml'),
      'services: { a: { image: a, user: base } }',
    );
    await writeFile(
      join(directory, 'app/compose.override.yaml'),
      'services: { a: { user: site } }',
    );
    await writeFile(join(directory, 'app/prometheus.yml'), 'scrape_configs: []');
    const shell = shellWith();
    expect(await readManifests(shell, paths)).toMatchObject([
      { resource: { spec: { resources: [{ spec: { user } }] } } },
    ]);
    expect(String(shell.stderr.read() ?? '')).toMatch(note || /^$/);
  });

  it.each([
    ['', {}, undefined, 'my-shop'],
    ['name: blog', {}, undefined, 'blog'],
    ['name: blog', { COMPOSE_PROJECT_NAME: 'wiki' }, undefined, 'wiki'],
    ['name: blog', { COMPOSE_PROJECT_NAME: 'wiki' }, 'mail', 'mail'],
  ])('names the application of a project (%j, %j, %j)', async (line, env, projectName, name) => {
    await mkdir(join(directory, 'My_Shop'), { recursive: true });
    await writeFile(
      join(directory, 'My_Shop/compose.yaml'),
      `${line}\nservices: { db: { image: a } }`,
    );
    const shell = { ...shellWith(), env };
    expect(await readManifests(shell, ['My_Shop/compose.yaml'], { projectName })).toMatchObject([
      {
        resource: { metadata: { name } },
        members: [{ resource: { metadata: { name: `${name}-db` } } }],
      },
    ]);
  });

  it('passes the flags of a project to the converter, and refuses them without one', async () => {
    const shell = () => shellWith('name: shop\nservices: { a: { image: a, profiles: [debug] } }');
    const flags = { profile: ['debug'], perSite: true, label: { tier: 'shop' } };
    const source = { project: 'shop', profiles: ['debug'], labels: { tier: 'shop' } };
    expect(await readManifests(shell(), ['-'], flags)).toMatchObject([
      { resource: { spec: { source, resources: [] } } },
    ]);
    expect(await readManifests(shell(), ['-'], { ...flags, perSite: false })).toMatchObject([
      { members: [{ resource: { spec: { placement: { labels: { tier: 'shop' } } } } }] },
    ]);
    await expect(readManifests(shellWith(good), ['-'], flags)).rejects.toThrow('only for Compose');
  });

  it('refuses a build without an image where there is no folder, as in the dashboard', async () => {
    const files = { typeOf: async () => null, readText: async () => refused('is missing') };
    const text = 'name: shop\nservices:\n  web:\n    build: https://example.org/web.git\n';
    const reading = parseManifests([{ name: 'a', text, files, variables: {} }], () => undefined);
    expect(await findings(reading)).toEqual([
      expect.stringContaining('a:4:5: services.web.build: only the command line builds images'),
    ]);
  });

  describe('an application', () => {
    const manifest = (kind: string, name: string, spec = '') =>
      `apiVersion: tendril/v1\nkind: ${kind}\nmetadata: { name: ${name} }\nspec: { ${spec} }\n`;
    const service = (name: string, more = '') =>
      manifest('Service', name, `runtime: container, image: a, ${more}`);
    async function readFolders(files: Readonly<Record<string, string>>) {
      for (const [path, text] of Object.entries(files)) {
        await mkdir(join(directory, path, '..'), { recursive: true });
        await writeFile(join(directory, path), text);
      }
      const folders = new Set(Object.keys(files).map((path) => join(path, '..')));
      const manifests = await readManifests(shellWith(), [...folders]);
      return manifests.map(({ members = [], resource }) =>
        [resource.metadata.name, ...members.map(({ file }) => file)].join(' '),
      );
    }

    it('owns the manifests of its folder that can be members', async () => {
      const files = {
        'a/app.yaml': manifest('Application', 'shop'),
        'a/db.yaml': service('db'),
        'a/team.yaml': manifest('Namespace', 'team'),
        'b/app.yaml': manifest('Application', 'blog'),
        'b/db.yaml': service('db'),
      };
      expect(await readFolders(files)).toEqual(['shop a/db.yaml', 'team', 'blog b/db.yaml']);
    });

    it('is what examples/guestbook shows', async () => {
      const folder = join(import.meta.dirname, '../../../examples/guestbook');
      expect(await readManifests(shellWith(), [folder])).toMatchObject([
        { members: { length: 2 } },
      ]);
    });

    it('is refused without its members, because they would all be removed', async () => {
      expect(await findings(read(manifest('Application', 'shop')))).toEqual([
        expect.stringContaining('web.yaml:3:19: metadata.name: the application has no members'),
      ]);
    });

    it('reports an error in a member at the file and line of the member', async () => {
      const files = {
        'a/app.yaml': manifest('Application', 'shop'),
        'a/db.yaml': service('db', 'configs: [{ name: x.other, folder: /x }]'),
      };
      expect(await findings(readFolders(files))).toEqual([
        expect.stringMatching(/^a\/db.yaml:4:\d+: spec.configs\[0\].name: refers to another/),
      ]);
    });

    it('reads the local files of the members that it lists', async () => {
      await writeFile(join(directory, 'key'), 's3cret');
      const member =
        '{ apiVersion: tendril/v1, kind: Secret, metadata: { name: a }, spec: { dataFiles: { key: key } } }';
      expect(await read(manifest('Application', 'shop', `resources: [${member}]`))).toMatchObject([
        { resource: { spec: { resources: [{ spec: { data: { key: 's3cret' } } }] } } },
      ]);
    });
  });

  it('reuses blocks by anchor and merge key', async () => {
    const [manifest] = await read(`${good}  resources: &r {cpu: 250m}\n  env: {A: &a x, B: *a}\n`);
    expect(manifest?.resource.spec).toMatchObject({ env: { A: 'x', B: 'x' } });
  });
});

describe('invalid manifests', () => {
  it.each<[string, string, string[]]>([
    ['is empty', '# nothing\n', ['web.yaml: is empty']],
    [
      'is no resource',
      '- a\n',
      ['web.yaml:1:1: expected a resource: apiVersion, kind, metadata and spec'],
    ],
    [
      'has an unknown field',
      `${good}  imgae: x\n`,
      ['web.yaml:8:3: spec.imgae: unknown field; valid fields: '],
    ],
    [
      'has a misspelt field',
      `${good}  replcas: 2\n`,
      ['web.yaml:8:3: spec.replcas: unknown field; did you mean replicas?'],
    ],
    [
      'has a wrong unit',
      `${good}  resources:\n    memory: 64 parsecs\n`,
      [
        'web.yaml:9:13: spec.resources.memory: "64 parsecs" is not an amount of memory such as 64Mi or 1G',
      ],
    ],
    [
      'has a number of the wrong size',
      `${good}  replicas: -1\n  stopGrace: soon\n`,
      [
        'web.yaml:8:13: spec.replicas: expected at least 0',
        'web.yaml:9:14: spec.stopGrace: "soon" is not a duration such as 500ms, 10s, 5m or 1h',
      ],
    ],
    [
      'lacks a field',
      good.replace('  command: [sleep, "1"]\n', ''),
      ['web.yaml:5:1: spec.command: is missing; expected a list'],
    ],
    [
      'has an unknown runtime',
      good.replace('process', 'vax'),
      [
        'web.yaml:6:12: spec.runtime: runtime must be one of process, python, javascript, container, vm, wasm',
      ],
    ],
    [
      'has a bad name',
      good.replace('name: web', 'name: Web_1'),
      ['web.yaml:4:9: metadata.name: expected lower-case letters'],
    ],
    [
      'is for an unknown system',
      'apiVersion: acme/v1\nkind: Deployment\n',
      [
        'web.yaml:1:13: apiVersion: expected tendril/v1, got "acme/v1"',
        'web.yaml:2:7: kind: unknown kind "Deployment"; known kinds: ',
      ],
    ],
    [
      'says no version',
      'kind: Service\n',
      ['web.yaml:1:1: apiVersion: is missing; expected tendril/v1'],
    ],
    [
      'gives a key twice',
      `${good}  replicas: 1\n  replicas: 2\n`,
      ['web.yaml:9:3: duplicate key "replicas", first in line 8'],
    ],
    [
      'gives a service twice',
      `${good}---\n${good}`,
      ['web.yaml:12:9: metadata.name: Service web is already defined in web.yaml:1'],
    ],
    [
      'is indented wrongly',
      'a: 1\n  b: 2\n',
      ['web.yaml:1:4: Nested mappings are not allowed in compact mappings'],
    ],
    [
      'is JSON with a fault',
      '{"apiVersion": "tendril/v1",\n "kind" }',
      ['web.yaml:2:2: kind: unknown kind null'],
    ],
    [
      'leaves a list open',
      `${good}  env: [a\n`,
      ['web.yaml:9:1: Flow sequence in block collection must be'],
    ],
    [
      'has a fault in an edgeIO file',
      'api_version: v0.1\njob_name: a\nimage: x\nimage_runtime: docker\nrequirements:\n  cpu: many\n',
      ['web.yaml:6:8: requirements.cpu: expected a number of cores'],
    ],
    [
      'is a Compose file with faults',
      'services:\n  web:\n    image: a b\n    build: .\n    environment: { "=": x }\n    cgroup_parent: a\n    env_file: no.env\n',
      [
        'web.yaml:3:5: services.web.image: expected an image such as nginx',
        'web.yaml:5:20: services.web.environment["="]: an environment variable name has 1 to 255 characters',
        'web.yaml:6:5: services.web.cgroup_parent: is not supported',
        'web.yaml:7:5: services.web.env_file: no.env does not exist',
      ],
    ],
    [
      'is a Compose file with a service twice',
      'services: { a_b: { image: x } }\n---\nname: shop\nservices:\n  a-b: { image: x }\n',
      ['web.yaml:5:3: services.a-b: a_b and a-b would both be the service shop-a-b'],
    ],
    [
      'names a script that is not there',
      'apiVersion: tendril/v1\nkind: Service\nmetadata: {name: a}\nspec: {runtime: python, scriptFile: no.py}\n',
      ['web.yaml:4:37: spec.scriptFile: no.py does not exist'],
    ],
    [
      'names a module that is not there',
      'apiVersion: tendril/v1\nkind: Task\nmetadata: {name: a}\nspec: {runtime: wasm, moduleFile: no.wasm}\n',
      ['web.yaml:4:35: spec.moduleFile: no.wasm is not a file'],
    ],
    [
      'names a module that is no artifact, in a task that needs what wasm cannot do',
      'apiVersion: tendril/v1\nkind: Task\nmetadata: {name: a}\nspec: {runtime: wasm, module: a, objects: [{keys: a}]}\n',
      [
        'spec.objects: runtime wasm cannot use objects while it runs; run it as a task with inputs',
        'spec.module: no entry in artifacts has this path',
      ],
    ],
  ])('%s', async (_, text, expected) => {
    const found = await findings(read(text));
    expect(found).toHaveLength(expected.length);
    for (const [index, message] of expected.entries()) expect(found[index]).toContain(message);
  });

  it('reports all errors of all files', async () => {
    await writeFile(join(directory, 'a.yaml'), `${good}  x: 1\n`);
    await writeFile(join(directory, 'b.yaml'), 'a: [\n');
    const found = await findings(readManifests(shellWith(), ['a.yaml', 'b.yaml']));
    expect(found.map((line) => line.split(':')[0])).toEqual(['a.yaml', 'b.yaml']);
  });

  it('reports a missing file', async () => {
    expect(await findings(readManifests(shellWith(), ['nope.yaml']))).toEqual([
      'nope.yaml: does not exist',
    ]);
  });

  it('reports a directory without manifests', async () => {
    expect(await findings(readManifests(shellWith(), ['.']))).toEqual([
      '.: the directory has no .yaml, .yml or .json file',
    ]);
  });

  it('reports a file that is not text', async () => {
    await writeFile(join(directory, 'web.yaml'), Buffer.from([0x61, 0xff, 0xfe]));
    expect(await findings(readManifests(shellWith(), ['web.yaml']))).toEqual([
      'web.yaml: is not UTF-8 text',
    ]);
  });
});

describe('malicious manifests', () => {
  it('refuses 50 MB by the size of the file, and endless input at the limit', async () => {
    await writeFile(join(directory, 'big.yaml'), '');
    await truncate(join(directory, 'big.yaml'), 50 * 2 ** 20);
    await expect(readManifests(shellWith(), ['big.yaml'])).rejects.toMatchObject({
      code: 'too_large',
      details: [{ file: 'big.yaml', message: 'has 50.0Mi; the maximum is 1Mi' }],
    });
    const endless = Readable.from(
      (function* () {
        for (;;) yield Buffer.alloc(65_536, 0x20);
      })(),
    );
    await expect(readManifests({ ...shellWith(), stdin: endless }, ['-'])).rejects.toMatchObject({
      code: 'too_large',
    });
  });

  it('refuses too many aliases', async () => {
    let text = 'a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n';
    for (let i = 1; i < 9; i++)
      text += `a${i}: &a${i} [${Array(10)
        .fill(`*a${i - 1}`)
        .join(', ')}]\n`;
    expect(await findings(read(text))).toEqual([
      'web.yaml: uses too many aliases; the maximum is 100',
    ]);
  });

  it('refuses too many documents before it parses them', async () => {
    expect(await findings(read('---\na: 1\n'.repeat(501)))).toEqual([
      'web.yaml: has too many documents; the maximum is 500',
    ]);
  });

  it('refuses too many levels', async () => {
    expect(await findings(read('['.repeat(500_000)))).toEqual(['web.yaml: is nested too deeply']);
  });

  it('refuses a Compose file with too many services or ports', async () => {
    const services = Array.from({ length: 501 }, (_, i) => ` s${i}: { image: a }`).join('\n');
    expect(await findings(read(`services:\n${services}`))).toEqual([
      'web.yaml:1:1: services: has 501; the maximum is 500',
    ]);
    const ports = Array(1_000).fill('"1-65535"').join();
    expect(await findings(read(`services: { a: { image: a, ports: [${ports}] } }`))).toEqual([
      expect.stringContaining('services.a.ports: a service has at most 512 ports'),
    ]);
  });

  it('reads a map of very many keys in linear time', async () => {
    const keys = Array.from({ length: 50_000 }, (_, i) => `k${i}: 1`).join('\n');
    expect(await findings(read(keys))).toEqual([
      'web.yaml:1:1: apiVersion: is missing; expected tendril/v1',
      expect.stringContaining('web.yaml:1:1: kind: is missing; known kinds: '),
    ]);
  });
});
