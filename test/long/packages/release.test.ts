/** `npm run release` for this machine's architecture, and the guide's commands to verify it. */
import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { createSigningKey } from '../../../src/features/upgrades/node/upgrade-keys.ts';
import { npmEnv } from '../../rig/npm-env.ts';
import { installPackagedNode } from '../../rig/packages.ts';
import { root } from '../../tidy/source-files.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 3_600_000 });

const { version } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
const GUIDE = await readFile(join(root, 'docs/how-to/installing.md'), 'utf8');
const VERIFY = /## Verify a download.*?```sh\n(.*?)```/s.exec(GUIDE)?.[1];
const NAME = `tendril-${version}-linux-${process.arch}`;
const COMMIT = 'git add -A; git -c user.name=Test -c user.email=test@example.com commit -qm test';

let folder: string;
let node: string;

async function shell(script: string): Promise<string> {
  const options = { cwd: folder, env: { ...npmEnv(), ROOT: root, TMPDIR: folder } };
  return (await promisify(execFile)('sh', ['-ec', script], options)).stdout.trim();
}

const release = (checkout: string, flags: string) =>
  shell(`cd ${checkout}; umask 077; npm run release -- --node '${node}' ${flags}`);

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-released-'));
  await writeFile(join(folder, 'key'), JSON.stringify(createSigningKey()));
  node = await installPackagedNode();
  // A release is built from a commit, and the checkout may have uncommitted changes.
  await shell(`git init -q source; cd source
    git -C "$ROOT" ls-files -zco --exclude-standard |
      tar -cC "$ROOT" --null --ignore-failed-read -T - | tar -x
    ${COMMIT}`);
});
afterAll(() => rm(folder, { recursive: true, force: true }));

describe('a release', () => {
  beforeAll(async () => {
    await shell('echo private >source/docs/how-to/untracked.txt');
    await release('source', `--key ../key --tag v${version} --out ../out`);
  });

  const verifyAfter = (change: string) =>
    shell(`cd "$(mktemp -d)"; cp ../out/SHA256SUMS* ../out/*.pem ../out/${NAME}.tgz .
      ${change}
      set +e; ${VERIFY}`);

  test('lists every package and its inputs in the checksums', async () => {
    expect((await shell('cd out; sha256sum --check SHA256SUMS')).split('\n')).toEqual([
      'BUILDINFO: OK',
      `${NAME}.cdx.json: OK`,
      `${NAME}.image.tar.gz: OK`,
      `${NAME}.tgz: OK`,
      `tendril-cli-${version}.tar.gz: OK`,
      expect.stringMatching(/\.deb: OK$/),
    ]);
    const commit = await shell('git -C source rev-parse HEAD');
    expect(await shell('cat out/BUILDINFO')).toMatch(new RegExp(`${commit}.* libc6=\\d`, 's'));
  });

  test('has a code cache for its own Node, and nothing private', async () => {
    const listing = await shell(`tar -tvf out/${NAME}.tgz`);
    expect(listing).toContain(
      `.${await shell(`'${node}/bin/node' --version`)}-${process.arch}.cache`,
    );
    expect(listing).not.toMatch(/untracked|^.{7}---/m);
  });

  test("passes the guide's verification", async () => {
    expect(await verifyAfter('')).toBe(`Signature Verified Successfully\n${NAME}.tgz: OK`);
  });

  test.each([
    ['a changed package', `echo >>${NAME}.tgz`, 'tgz: FAILED'],
    ['changed checksums', `echo >>${NAME}.tgz; sha256sum *.tgz >SHA256SUMS`, 'Failure'],
    [
      'another key',
      'openssl genpkey -algorithm ed25519 | openssl pkey -pubout -out *.pem',
      'Failure',
    ],
  ])('fails the verification with %s', async (_name, change, message) => {
    await expect(verifyAfter(change)).rejects.toMatchObject({
      stdout: expect.stringContaining(message),
    });
  });
});

describe('nothing is released', () => {
  test.each([
    ['', 'either --key FILE or --unsigned'],
    ['--key package.json', 'not a signing key'],
    ['--unsigned --tag v99.0.0', 'the tag is v99.0.0'],
    ['--unsigned --out docs', 'docs is not empty'],
  ])('with the flags "%s"', async (flags, message) => {
    await expect(release('source', flags)).rejects.toThrow(message);
  });

  test('from uncommitted changes, or if the build depends on its folder', async () => {
    await shell(`git init -q broken; cd broken; cp -r ../source/scripts .; mkdir dependency
      (cd ../source; cp --parents src/core/base/programs/oldest-versions.json ../broken)
      echo '{"version":"1.0.0","scripts":{"release":"node scripts/release.mjs"}}' >package.json
      echo '{"name":"dependency","version":"1.0.0"}' >dependency/package.json
      npm install --package-lock-only --offline --no-audit ./dependency; ${COMMIT}
      echo "import fs from 'node:fs'; fs.mkdirSync('packages');
        fs.writeFileSync('packages/a.tgz', process.cwd())" >scripts/package.mjs`);
    await expect(release('broken', '--key ../key')).rejects.toThrow('uncommitted changes');
    await shell(`cd broken; ${COMMIT}`);
    await expect(release('broken', '--key ../key')).rejects.toThrow('two builds differ in a.tgz');
    expect(await readdir(join(folder, 'broken'))).not.toContain('packages');
  });
});
