/** The import, on the disks that commit 03d7791 has written (test/compatibility/README.md). */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openDataDirectory } from '../adapters/file-store/data-directory.ts';
import { FileStore } from '../adapters/file-store/store.ts';
import { systemClock } from '../adapters/system-clock/clock.ts';
import { readStoredAssignments } from '../core/agent/stored-assignments.ts';
import { must } from '../core/base/assert.ts';
import { assertState, type OrchestratorState } from '../core/orchestrator/state/state.ts';
import { sha256 } from '../drivers/sha256.ts';
import { TaskQueue } from '../features/tasks/core/task-queue.ts';
import { silentLogger } from '../ports/logger.ts';
import { readLog, restoreState } from '../server/replica/restore-state.ts';
import { type Profile, readProfile } from '../server/up/profile.ts';
import { importState } from './format-2-state.ts';
import { migrateDirectory } from './migrate-directory.ts';

const ARCHIVE = join(import.meta.dirname, '../../test/formats/golden/recorded/format-2.tar.gz');
const LATER_MS = Date.UTC(2040, 0);

function unpack(node: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-import-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const flags = ['--no-same-owner', '--exclude=process', '-C', folder];
  execFileSync('tar', ['-xzf', ARCHIVE, ...flags, node]);
  return join(folder, node);
}

/** Imports the recorded log, followed by `commands`. */
async function importLog(node: string, ...commands: object[]) {
  const { entries, snapshot } = await readLog(join(unpack(node), 'log'));
  expect([snapshot !== null, entries.length > 0]).toEqual([node !== 'graz', true]);
  const more = commands.map((command) => JSON.stringify({ atMs: LATER_MS, command }));
  const imported = importState(JSON.parse(snapshot ?? 'null'), [...entries, ...more], sha256);
  assertState(imported.state);
  return imported;
}

const request = (type: string, fields: object) => ({
  type: 'request',
  request: { type, labels: {}, ...fields },
});
const decide = (...decisions: object[]) => ({ type: 'decide', decisions });
const SLEEP = { runtime: 'process', command: ['sleep', '1d'] };

function specOf({ services }: OrchestratorState, key: string) {
  const service = must(services.get(key), key);
  return must(service.specs.get(service.generation), 'a spec');
}
const listInstances = ({ instances }: OrchestratorState) =>
  [...instances.values()].map(({ child, service }) => `${service} ${child}`).sort();
const listVolumes = ({ volumes }: OrchestratorState) =>
  volumes
    .all()
    .map(({ child, name, state }) => `${name} ${child} ${state}`)
    .sort();

test('a root keeps its resources, members, tokens, instances and volumes', async () => {
  const { omissions, state } = await importLog('root');
  const { resources } = JSON.parse(JSON.stringify(state));
  expect(resources.map(({ kind }: { kind: string }) => kind).join(' ')).toBe(
    'Alert Artifact CleanupPolicy Config Config Config Namespace Queue Role RoleBinding RoleBinding Secret Task User User',
  );
  expect(state.resource('Namespace', 'blog')?.spec).toMatchObject({ quota: { instances: 3 } });
  expect([...state.children.keys()]).toEqual(['ulm', 'graz']);
  expect([...state.tokens.values()].flatMap(({ user }) => user ?? [])).toEqual(['sam', 'kim']);
  expect(listInstances(state)).toEqual(['ledger graz', 'till graz', 'till ulm']);
  expect(listVolumes(state)).toEqual([
    'archive/data graz present',
    'ledger/data graz present',
    'till/data graz present',
    'till/data ulm present',
  ]);
  // A person has rolled the till back, and a config has made the ledger fail.
  expect(specOf(state, 'till').env).toEqual({ CURRENCY: 'EUR', RELEASE: '2' });
  expect(specOf(state, 'ledger').env).toEqual({ CURRENCY: 'CHF', RELEASE: '1' });
  expect(omissions.map(({ subject }) => subject)).toEqual(['service/ledger']);
});

test.each([
  ['ulm', ['local ulm', 'local ulm', 'parent:till ulm'], ['till.1/data ulm present']],
  [
    'graz',
    ['parent:ledger graz-1', 'parent:till graz-1'],
    ['archive', 'ledger', 'till'].map((name) => `${name}.1/data graz-1 present`),
  ],
])('the site %s keeps what its parent has assigned', async (site, instances, volumes) => {
  const { omissions, state } = await importLog(site);
  expect([listInstances(state), listVolumes(state), omissions]).toEqual([instances, volumes, []]);
  expect(specOf(state, 'parent:till').env).toMatchObject({ RELEASE: '2' });
});

test('a service follows its config again once that has been corrected', async () => {
  const config = { kind: 'Config', name: 'ledger', spec: { data: { CURRENCY: 'USD' } } };
  const { omissions, state } = await importLog('root', request('applyResource', config));
  expect([specOf(state, 'ledger').env.CURRENCY, omissions]).toEqual(['USD', []]);
});

test('a rollback returns to a version in the snapshot, and a repeated request is skipped', async () => {
  const applied = {
    ...request('applyService', { name: 'till', spec: SLEEP }),
    idempotencyKey: 'k',
  };
  const rollback = request('rollbackService', { name: 'till', to: 1 });
  const { state } = await importLog('root', applied, rollback, applied);
  expect(specOf(state, 'till').env.RELEASE).toBe('1');
});

test('conversion/omissions-are-listed: a service that is invalid today is listed, with its volume kept', async () => {
  const spec = { ...SLEEP, runtime: 'gone', volumes: [{ name: 'data', path: 'data' }] };
  const instance = { id: 'db-900', number: 900, service: 'db', generation: 1, child: 'ulm' };
  const { omissions, state } = await importLog(
    'root',
    request('applyService', { name: 'db', spec }),
    decide({ do: 'create', ...instance }, { do: 'keepVolumes', instance: 'db-900' }),
    request('deleteResource', { kind: 'Secret', name: 'payment' }),
  );
  expect(omissions.slice(0, 2)).toEqual([
    { subject: 'service/db', problem: expect.stringContaining('runtime'), declared: spec },
    { subject: 'secret/payment', problem: expect.stringContaining('refused (conflict)') },
  ]);
  expect(listVolumes(state)).toContain('db/data ulm present');
  expect(state.nextNumber).toBeGreaterThan(900);
});

test('containers still pull their images, and what has changed for them is listed', async () => {
  const spec = { runtime: 'container', image: 'shop:1' };
  const writer = { mounts: [{ source: '/srv', target: '/srv' }], update: { order: 'start-first' } };
  const { omissions, state } = await importLog(
    'root',
    request('applyService', { name: 'pulled', spec }),
    request('applyService', { name: 'loaded', spec: { ...spec, imageArchive: 'prices' } }),
    request('applyService', { name: 'writer', spec: { ...spec, ...writer } }),
  );
  const specs = ['pulled', 'loaded', 'writer'].map((name) => specOf(state, name));
  expect(specs.map((one) => 'directPull' in one)).toEqual([true, false, true]);
  expect(omissions.slice(0, 2)).toMatchObject([
    { subject: 'service/loaded', problem: expect.stringContaining('imageArchive') },
    { subject: 'service/writer', problem: expect.stringContaining('host folder') },
  ]);
});

test('a removed site loses its volumes, and may have joined again under its name', async () => {
  const token = { id: 'join', secretHash: 'h', role: 'cluster', expiresAtMs: null, uses: 1 };
  const joining = { name: 'ulm', kind: 'cluster', tokenId: 'join', secretHash: 'h' };
  const { state } = await importLog(
    'root',
    request('removeChild', { child: 'ulm' }),
    request('deleteVolume', { owner: 'archive', name: 'data', child: 'graz' }),
    request('createToken', token),
    request('registerChild', { ...joining, publicKeyFingerprint: 'new' }),
  );
  expect(state.children.get('ulm')?.record.publicKeyFingerprint).toBe('new');
  expect(listVolumes(state)).toEqual(['ledger/data graz present', 'till/data graz present']);
});

test('a schedule does not repeat its earlier starts', async () => {
  const { state } = await importLog('root', { type: 'tasks', steps: [] });
  expect(state.part(TaskQueue).triggers.handledMsOf('report')).toBe(LATER_MS);
});

interface StartOptions {
  readonly isOnTrial?: boolean;
  readonly settings?: Partial<Profile>;
  readonly onStep?: () => void;
}

async function start(path: string, options: StartOptions = {}): Promise<void> {
  const { isOnTrial = false, onStep = () => {}, settings } = options;
  const directory = await openDataDirectory(path);
  try {
    const stored = must(await readProfile(new FileStore(join(path, 'documents'))), 'a profile');
    const components = { clock: systemClock, logger: { ...silentLogger, debug: onStep } };
    const init = { directory, isOnTrial, profile: { ...stored, ...settings } };
    if (directory.migration) await migrateDirectory(components, init);
  } finally {
    await directory.release();
  }
}

const read = (...path: string[]) => readFileSync(join(...path), 'latin1');
const filesOf = (folder: string) => readdirSync(folder).map((name) => [name, read(folder, name)]);

test('conversion/import-keeps-original: a power cut at any step only delays the import', async () => {
  const path = unpack('ulm');
  const [log, wishes] = [filesOf(join(path, 'log')), read(path, 'documents/wishes.json')];
  const cuts: string[] = [];
  const onStep = () => {
    cuts.push(`${path}-${cuts.length}`);
    const filter = (source: string) => !/\/\.?lock[^/]*$/.test(source);
    cpSync(path, `${path}-${cuts.length - 1}`, { recursive: true, filter });
  };
  await start(path, { onStep });
  const describe = async (folder: string) => ({
    state: JSON.stringify(await restoreState(await readLog(join(folder, 'log')))),
    assignments: readStoredAssignments(read(folder, 'documents/assignments.json')).assignments,
    volumes: Object.keys(JSON.parse(read(folder, 'documents/volumes.json'))),
    report: JSON.parse(read(folder, 'not-imported.json')),
    formats: [folder, join(folder, 'format-2')].map((one) => JSON.parse(read(one, 'format.json'))),
    original: [
      filesOf(join(folder, 'format-2/log')),
      read(folder, 'format-2/documents/wishes.json'),
    ],
  });
  const expected = await describe(path);
  expect(expected).toMatchObject({
    assignments: [{ service: 'till' }, { service: 'local' }, { service: 'local' }],
    volumes: ['till.1/data'],
    report: expect.arrayContaining([expect.objectContaining({ subject: 'history' })]),
    formats: [{ format: 5 }, { format: 2 }],
    original: [log, wishes],
  });
  expect(cuts.length).toBeGreaterThan(8);
  for (const cut of cuts) {
    if (JSON.parse(read(cut, 'format.json')).format === 2) {
      expect(filesOf(join(cut, 'log')), cut).toEqual(log);
      rmSync(join(cut, 'format-2/log/CURRENT'), { force: true }); // the copy may be incomplete
    }
    await start(cut);
    expect(await describe(cut), cut).toEqual(expected);
  }
});

test.each<[string, StartOptions]>([['tendril upgrade cannot convert', { isOnTrial: true }]])(
  'a refusal leaves format 2 as it is: %s',
  async (message, options) => {
    const path = unpack('ulm');
    const describe = () => [
      read(path, 'format.json'),
      ...['log', 'documents'].map((one) => filesOf(join(path, one))),
    ];
    const before = describe();
    await expect(start(path, options)).rejects.toThrow(message);
    expect(describe()).toEqual(before);
  },
);

test('format 3 is refused, with the formats that can be read', async () => {
  const path = unpack('graz-1');
  writeFileSync(join(path, 'format.json'), '{"format":3}');
  await expect(start(path)).rejects.toThrow(/has format 3, .* reads only formats 2, 4 and 5/);
});
