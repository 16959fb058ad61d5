import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { follow } from '../../src/cli/api/follow.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let fleet: Deployment;

beforeAll(async () => {
  fleet = await startDeployment();
  await fleet.addOrchestrator('south', 'root', false);
  await fleet.addOrchestrator('ulm', 'south', true);
}, 120_000);

afterAll(() => fleet?.close(), 60_000);

const MANIFEST = `
apiVersion: tendril/v1
kind: Site
metadata: { name: ulm, labels: { size: large } }
spec: { region: south, timeZone: Europe/Berlin }
---
apiVersion: tendril/v1
kind: Site
metadata: { name: jena }
`;

async function atRoot(...words: string[]): Promise<string> {
  const { stderr, stdout } = await fleet.cli('--context', 'root', ...words);
  return stdout + stderr;
}

function untilShown(words: string, pattern: RegExp) {
  const isShown = async () => pattern.test(await atRoot(...words.split(' ')));
  return fleet.until(`${words} shows ${pattern}`, isShown, 60_000);
}

test('the root lists a site below a region, and remembers it across a power cut', async () => {
  const file = join(fleet.directory, 'sites.yaml');
  await writeFile(file, MANIFEST);
  expect(await atRoot('apply', '-f', file)).toContain('site/south/ulm created');
  expect(await atRoot('apply', '-f', file)).toContain('site/south/ulm unchanged');
  await fleet.apply('root', 'pos', { replicas: 'per-site' });
  await untilShown('get sites', /south\/ulm +healthy +1\/1 /);
  expect(await atRoot('get', 'sites')).toMatch(
    /^NAME .*\njena +never-connected .*\nsouth\/ulm .*\n$/,
  );
  expect(await atRoot('get', 'sites', '-l', 'size=large', '-o', 'name')).toBe('site/south/ulm\n');

  expect(await atRoot('get', 'sites', '-o', 'json')).toContain('"name": "pos"');

  // After a restart, the program would run for a moment, which the region might report last.
  const restart = { policy: 'never' } as const;
  await fleet.apply('ulm', 'printer', { command: ['sh', '-c', 'exit 3'], restart });
  await untilShown('get sites', /south\/ulm +failed +1\/2 .*printer: /);

  for await (const message of follow(fleet.api('root'), ['site'], { lost: () => {} })) {
    if (message.kind === 'synced') await fleet.node('south').kill();
    else if (JSON.stringify(message).includes('region south is offline')) break;
  }
  await untilShown('get sites', /south\/ulm +offline .*region south is offline/);
  // The log also grows for other reasons, and no view shows what has been stored.
  const isStored = async () => {
    const all = await readdir(fleet.root.directory, { recursive: true });
    const read = (path: string) =>
      readFile(join(fleet.root.directory, path), 'latin1').catch(() => '');
    const contents = await Promise.all(all.map(read));
    return contents.some((text) => text.includes('south/ulm","status":{"contact":"offline"'));
  };
  await fleet.until('the status is stored', isStored, 30_000);
  await fleet.root.kill();
  await fleet.root.start();
  const described = await atRoot('describe', 'site', 'south/ulm');
  expect(described).toMatch(/State: +offline\n/);
  expect(described).toMatch(/Services \(as of \w+ ago\):\n.*\n +pos +RUNNING +1\/1 +1 +centrally/);
  expect(described).toMatch(/printer .* 0\/1 +1 +at the site/);

  expect(await atRoot('delete', '-f', file)).toContain('site/south/ulm deleted, it stays a member');
  await fleet.node('south').start();
  await untilShown('describe site south/ulm', /State: +online.*Declared: +no/s);
}, 240_000);
