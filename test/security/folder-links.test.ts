/** Symbolic links on their way from a project or a commit to the folders of a node. */
import { execFileSync } from 'node:child_process';
import {
  createReadStream,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, realpath, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { provideArtifacts } from '../../src/adapters/native/instance-artifacts.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { readManifests } from '../../src/cli/manifest/read-manifests.ts';
import { UploadGuard, type UploadOptions } from '../../src/cli/upload-guard.ts';
import { must } from '../../src/core/base/assert.ts';
import { type FolderFile, writeFolder } from '../../src/core/model/spec/artifact.ts';
import {
  type BlobOrigin,
  originsOf,
  originsOfContents,
} from '../../src/features/artifacts/cli/sources.ts';
import { ArtifactFiles } from '../../src/features/artifacts/node/artifact-files.ts';
import { exportFolder } from '../../src/features/git/node/export-folder.ts';
import { copyFiles } from '../../src/io/copy-files.ts';
import { GitRepository, type RepositoryFiles } from '../rig/git-server.ts';

let home: string;
let node: ArtifactFiles;

beforeEach(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), 'tendril-links-')));
  node = new ArtifactFiles({ clock: systemClock, sources: () => [], used: () => [] }, home);
});
afterEach(() => rm(home, { recursive: true }));

const shell = () => ({
  cwd: home,
  home,
  env: {},
  stderr: new PassThrough(),
  stdin: Readable.from([]),
});

const LINKS = {
  current: 'v2',
  'v2/start': '../current/index',
  chain: 'v2/start',
  dangling: 'absent',
  self: '.',
  one: 'other',
  other: 'one',
};
const SHOP: RepositoryFiles = {
  'shop/compose.yaml': 'services: { web: { image: a, volumes: ["./site:/site:ro"] } }',
  'shop/site/v2/index': 'hello',
  ...Object.fromEntries(
    Object.entries(LINKS).map(([path, link]) => [`shop/site/${path}`, { link }]),
  ),
  'shop/logo': 'logo',
  'shop/site/logo': { link: '../logo' },
  'shop/unused': { link: '/etc' },
  'shop/unused.yaml': { link: 'absent' },
  'shop/up': { link: '..' },
  soup: 'soup',
};

function write(files: RepositoryFiles): void {
  for (const [name, contents] of Object.entries(files)) {
    const path = join(home, name);
    mkdirSync(dirname(path), { recursive: true });
    if (typeof contents === 'string' || Buffer.isBuffer(contents)) writeFileSync(path, contents);
    else symlinkSync(contents.link, path);
  }
}

async function deliver(origins: readonly BlobOrigin[], isMounted: boolean, isSeed?: true) {
  for (const { bytes } of origins)
    await node.keep(() =>
      typeof bytes === 'string' ? createReadStream(bytes) : Readable.from([bytes]),
    );
  const blob = { ...must(origins.at(-1), 'a list').blob, name: 'site', path: 'site', isSeed };
  return must((await node.place([blob], isMounted))[0], 'a folder');
}

/** The blobs that `apply` uploads for the project's only artifact. */
async function upload(options: UploadOptions = {}) {
  const [application] = await readManifests(shell(), ['shop'], options);
  const { contentsPath = '', resource } = must(application?.members?.[0], 'an artifact');
  const guard = await UploadGuard.open(shell(), options);
  const origins = await originsOfContents(guard, contentsPath, true);
  expect(origins.at(-1)?.blob).toEqual(resource.spec);
  return origins;
}

function expectLinks(folder: string): void {
  for (const [path, link] of Object.entries(LINKS))
    expect(readlinkSync(join(folder, path))).toBe(link);
  expect(readFileSync(join(folder, 'chain'), 'utf8')).toBe('hello');
}

test("a project's links reach mounted folders and seeded volumes, and pipes stay behind", async () => {
  write({ ...SHOP, 'shop/site/absolute': { link: join(home, 'shop/site/v2') } });
  mkdirSync(join(home, 'shop/site/run'));
  execFileSync('mkfifo', ['site/run/pipe', 'pipe.yaml'], { cwd: join(home, 'shop') });
  const origins = await upload();
  const { seedFiles = [], source } = await deliver(origins, true, true);
  const volume = join(home, 'volume');
  mkdirSync(volume);
  const sourceOf = ({ path }: FolderFile) => join(source, path);
  await copyFiles(volume, seedFiles, { fileMode: 0o644, folders: {}, sourceOf });
  for (const folder of [(await deliver(origins, true)).source, volume]) {
    expectLinks(folder);
    expect(readlinkSync(join(folder, 'logo'))).toBe('../logo');
    expect(readlinkSync(join(folder, 'absolute'))).toBe('v2');
    expect(readdirSync(join(folder, 'run'))).toEqual([]);
  }
});

test('artifacts/links-stay-inside: a process gets only links that stay in their folder', async () => {
  write(SHOP);
  await expect(deliver(await upload(), false)).rejects.toThrow('the link logo leads outside');
  await rm(join(home, 'shop/site/logo'));
  const guard = await UploadGuard.open(shell());
  const placed = await deliver(await originsOf(guard, 'shop/site'), false);
  const folders = { own: join(home, 'own'), work: join(home, 'work') };
  for (const folder of Object.values(folders)) mkdirSync(folder);
  await provideArtifacts([placed], folders, { folders, user: null });
  expectLinks(join(folders.work, 'site'));
});

test('artifacts/links-come-last: no entry is written through a link', async () => {
  const other = join(home, 'other');
  mkdirSync(other);
  const file = await node.keep(() => Readable.from([Buffer.from('text')]));
  for (const access of [{}, { mode: 0o777 }])
    for (const [path, link] of [
      ['a/file', other],
      ['a', join(other, 'file')],
    ] as const) {
      const files = [
        { ...file, path: 'a', link },
        { ...file, ...access, path },
      ];
      const list = await node.keep(() => Readable.from([Buffer.from(writeFolder(files))]));
      const placing = node.place([{ ...list, folder: true, name: 'a', path: 'a' }], true);
      await expect(placing).rejects.toThrow('EEXIST');
    }
  expect(readdirSync(other)).toEqual([]);
});

describe('a Git source', () => {
  async function uploadCommit(files: RepositoryFiles) {
    const repository = new GitRepository(join(home, 'repository'), '');
    const environment = { GIT_DIR: join(repository.folder, '.git') };
    const git = { environment, signal: new AbortController().signal };
    const confinedTo = join(home, 'shop');
    await exportFolder(git, repository.commit('Start', { ...SHOP, ...files }), 'shop', confinedTo);
    return upload({ confinedTo });
  }

  test('keeps links, and copies the files that they share with other folders', async () => {
    const origins = await uploadCommit({
      'shop/z': { link: '../soup' },
      'shop/site/soup': { link: '../z' },
    });
    const { source } = await deliver(origins, true);
    expectLinks(source);
    for (const name of ['logo', 'soup']) {
      expect(lstatSync(join(source, name)).isFile()).toBe(true);
      expect(readFileSync(join(source, name), 'utf8')).toBe(name);
    }
  });

  test.each(['/etc/passwd', '../../../documents', '../unused/passwd', 'self/self/../..'])(
    'git/repository-files-only: refuses a mounted link to %s',
    async (link) => {
      await expect(uploadCommit({ 'shop/site/a': { link } })).rejects.toThrow(
        "site/a leads outside the application's folder",
      );
    },
  );
});
