/** The `COMPOSE_*` variables and the files of variables, from the disk to the services. */
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are variables of Compose files
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readManifests } from '../../../cli/manifest/read-manifests.ts';
import { formatDetail } from '../../../cli/texts/error-details.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { projectSourceSchema } from '../../../services/applications/core/project-source.ts';
import { runConversionJob } from '../core/conversion-job.ts';

type Files = Readonly<Record<string, string | Buffer | null>>;
type Values = Readonly<Record<string, string>>;

const till = (mode: string) =>
  `services: { till: { image: a, command: ["${mode} \${X:--} \${Y:--}"] } }`;
const PROJECT: Files = {
  'compose.yaml': till('base'),
  'compose.override.yaml': till('dev'),
  'prod.yaml': till('prod'),
  'sub/c.yaml': till('sub'),
  '../outside.yaml': till('outside'),
};
const NO_FILES = { 'compose.yaml': null, 'compose.override.yaml': null, 'prod.yaml': null };

let home: string;
let stderr: PassThrough;
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'tendril-variables-'));
  stderr = new PassThrough();
});
afterEach(() => rm(home, { recursive: true }));

async function read(files: Files, env: Values = {}, options = {}, path = '.') {
  const cwd = join(home, 'shop');
  for (const [name, text] of Object.entries({ ...PROJECT, ...files })) {
    await mkdir(dirname(join(cwd, name)), { recursive: true });
    if (text !== null) await writeFile(join(cwd, name), text);
  }
  return readManifests({ cwd, home, env, stderr, stdin: Readable.from([]) }, [path], options);
}

/** `NAME COMMAND` of each service. */
function describeServices(all: readonly { resource: { metadata: object; spec: unknown } }[] = []) {
  return all
    .map(({ resource }) => `${Object(resource.metadata).name} ${Object(resource.spec).command}`)
    .join();
}

async function convertAt(site: Values, files: Files, env: Values = {}) {
  const [application] = await read(files, env, { perSite: true });
  const sent = JSON.parse(JSON.stringify(application?.resource.spec));
  const source = projectSourceSchema.parse(sent.source);
  const { outcome } = runConversionJob({ source, variables: { site } });
  return outcome.ok ? describeServices(outcome.value.manifests) : outcome.error[0]?.message;
}

const refusalOf = (reading: Promise<unknown>) =>
  reading.then(
    () => 'accepted',
    (error) =>
      (error instanceof CodedError && error.details.map(formatDetail).join()) || error.message,
  );

// The results are those of `docker compose config`.
describe.each<[Files, Values, string]>([
  [{ '.env': 'COMPOSE_FILE=compose.yaml:prod.yaml' }, {}, 'shop-till prod - -'],
  [{ '.env': 'COMPOSE_FILE=prod.yaml' }, { COMPOSE_FILE: 'compose.yaml' }, 'shop-till base - -'],
  [
    { '.env': 'COMPOSE_FILE=compose.yaml,$M.yaml\nCOMPOSE_PATH_SEPARATOR=,' },
    { M: 'prod' },
    'shop-till prod - -',
  ],
  [{ '.env': 'COMPOSE_FILE=prod.yaml:name', name: 'name: till' }, {}, 'till-till prod - -'],
  [{ ...NO_FILES, '.env': 'COMPOSE_FILE=sub/c.yaml' }, {}, 'sub-till sub - -'],
  [
    { '.env': 'COMPOSE_FILE=sub/c.yaml:prod.yaml\nX=top', 'sub/.env': 'X=sub\nY=sub-$X' },
    {},
    'sub-till prod top sub-top',
  ],
  [
    { '.env': 'X=1\nCOMPOSE_FILE=prod.yaml' },
    { COMPOSE_DISABLE_ENV_FILE: 'true' },
    'shop-till dev - -',
  ],
  [
    { '.env': 'COMPOSE_DISABLE_ENV_FILE=1\nX=1\nCOMPOSE_FILE=sub/c.yaml', 'sub/.env': 'Y=1' },
    {},
    'sub-till sub - -',
  ],
  [
    { '.env': 'Y=1', a: 'X=a\nCOMPOSE_FILE=sub/c.yaml', '../b': 'X=b$X', 'sub/.env': 'Y=1' },
    { COMPOSE_ENV_FILES: 'a,../b' },
    'sub-till sub ba -',
  ],
  [{ '.env': 'COMPOSE_ENV_FILES=a\nX=1', a: 'X=a\nY=a' }, {}, 'shop-till dev 1 -'],
  [
    { '.env': 'COMPOSE_MENU=0\nCOMPOSE_REMOVE_ORPHANS=1\nCOMPOSE_OWN=1\nX=$COMPOSE_OWN' },
    {},
    'shop-till dev 1 -',
  ],
  [
    { '.env': Buffer.from('# Schl\xfcssel\r\nX=\xc3\xa4\r\nY=\xe4\xb8x', 'latin1') },
    {},
    'shop-till dev ä \ufffd\ufffdx',
  ],
])('%j with %j', (files, env, expected) => {
  test('on one node', async () => {
    expect(describeServices((await read(files, env))[0]?.members)).toBe(expected);
  });

  test('at every site', async () => {
    expect(await convertAt({}, files, env)).toBe(expected);
  });
});

test.each<[string, Values, string]>([
  ['COMPOSE_FILE=', {}, 'COMPOSE_FILE lists "", which is not a file'],
  ['COMPOSE_FILE=compose.yaml:no.yaml', {}, 'COMPOSE_FILE lists "no.yaml", which does not exist'],
  ['COMPOSE_FILE=../outside.yaml', {}, 'COMPOSE_FILE lists "../outside.yaml", which is outside'],
  ['COMPOSE_IGNORE_ORPHANS=True', {}, 'COMPOSE_IGNORE_ORPHANS=true is not supported'],
  ['', { COMPOSE_REMOVE_ORPHANS: '0' }, 'COMPOSE_REMOVE_ORPHANS=false is not supported'],
  ['', { COMPOSE_DISABLE_ENV_FILE: 'never' }, 'COMPOSE_DISABLE_ENV_FILE must be true or false'],
  ['', { COMPOSE_ENV_FILES: 'no.env' }, 'no.env: does not exist'],
])('refuses %j with %j', async (text, env, message) => {
  for (const perSite of [false, true])
    expect(await refusalOf(read({ '.env': text }, env, { perSite }))).toContain(message);
});

test('upload/no-escaping-links: only the user can list a file outside the folder', async () => {
  const [application] = await read({}, { COMPOSE_FILE: 'compose.yaml:../outside.yaml' });
  expect(describeServices(application?.members)).toBe('shop-till outside - -');
  await symlink('..', join(home, 'shop/up'));
  const reading = read({ '.env': 'COMPOSE_FILE=up/outside.yaml' });
  expect(await refusalOf(reading)).toContain('leads through a link');
});

test('named files take precedence over COMPOSE_FILE', async () => {
  const [application] = await read({ '.env': 'COMPOSE_FILE=prod.yaml' }, {}, {}, 'compose.yaml');
  expect(describeServices(application?.members)).toBe('shop-till base - -');
  expect(String(stderr.read())).toContain('COMPOSE_FILE has no effect on files that you name');
});

test("a folder of manifests ignores the settings and the .env of other programs' projects", async () => {
  const team = '{ apiVersion: tendril/v1, kind: Namespace, metadata: { name: team }, spec: {} }';
  for (const text of ['', 'not a variable']) {
    const files = { ...NO_FILES, 'team.yaml': team, '.env': text };
    expect(await read(files, { COMPOSE_FILE: 'compose.yaml' })).toHaveLength(1);
  }
});

test("a site's values reach named env files, but cannot choose other files", async () => {
  const named = convertAt({ CITY: 'ulm' }, { a: 'X=${CITY:?}' }, { COMPOSE_ENV_FILES: 'a' });
  expect(await named).toBe('shop-till dev ulm -');
  const files = { '.env': 'COMPOSE_FILE=${MODE:-compose}.yaml' };
  for (const site of [{ MODE: 'prod' }, { COMPOSE_FILE: 'prod.yaml' }])
    expect(await convertAt(site, files)).toContain('COMPOSE_FILE cannot differ by site');
});
