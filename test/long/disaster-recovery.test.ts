/** Replaces a root with the commands in docs/how-to/disaster-recovery.md (ADR 0092). */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test, vi } from 'vitest';
import { call } from '../../src/adapters/tls/call.ts';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { PROGRAM } from '../rig/tendril-process.ts';

const GUIDE = readFileSync(
  new URL('../../docs/how-to/disaster-recovery.md', import.meta.url),
  'utf8',
);
const BLOCKS = [...GUIDE.matchAll(/```sh\n([^`]*)```/g)].map(([, script = '']) => script);
const WAIT_MS = 120_000;

/** Runs the guide's first block that contains `words`. The test takes the place of systemd. */
async function follow(
  { directory, env, root }: Deployment,
  words: string,
  values: Readonly<Record<string, string>> = {},
): Promise<string> {
  let script = must(
    BLOCKS.find((block) => block.includes(words)),
    words,
  );
  for (const [from, to] of Object.entries({ '/var/lib/tendril': root.directory, ...values }))
    script = script.replaceAll(from, to);
  const prelude = `tendril() { ${process.execPath} ${PROGRAM} "$@"; }; systemctl() { :; }`;
  const flags = ['-e', '-o', 'pipefail', '-c', `${prelude}\n${script}`];
  const { stderr, stdout } = await promisify(execFile)('bash', flags, { cwd: directory, env });
  expect(stderr).not.toContain('Warning');
  if (script.includes('systemctl start')) await root.start();
  return stdout;
}

async function run(deployment: Deployment, line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await deployment.cli(...line.split(' '));
  expect(exitCode, `${line}: ${stderr}`).toBe(0);
  return stdout;
}

async function release(deployment: Deployment, version: string): Promise<void> {
  const pos = {
    runtime: 'process',
    command: ['sleep', '1000000'],
    replicas: 'per-site',
    env: { VERSION: version },
    secrets: [{ name: 'payment' }],
    artifacts: [{ name: 'menu', path: 'menu' }],
    volumes: [{ name: 'data', path: 'data' }],
    update: { provenAfter: '1s' },
  };
  for (const [kind, name, spec] of [
    ['Secret', 'payment', { data: { KEY: `key-${version}` } }],
    ['Service', 'pos', pos],
  ] as const) {
    const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
    writeFileSync(join(deployment.directory, `manifests/${name}.json`), JSON.stringify(manifest));
  }
  await run(deployment, 'apply -f manifests/ --wait');
}

function untilDiffShows(
  deployment: Deployment,
  lines: readonly string[],
  flags = '',
): Promise<string> {
  const read = async () => {
    const diff = await run(deployment, `restore diff${flags}`);
    for (const line of lines) expect(diff).toContain(line);
    return diff;
  };
  return vi.waitFor(read, { timeout: WAIT_MS, interval: 1_000 });
}

function codeIn(diff: string): string {
  return must(/restore accept (\w+)/.exec(diff)?.[1], diff);
}

/** Sends a request with the member's certificate, as a thief could. */
function readObjectAs(deployment: Deployment, member: string): Promise<unknown> {
  const read = (name: string) =>
    readFileSync(join(deployment.node(member).directory, 'documents', name), 'utf8');
  const trust = {
    caPem: read('parent-ca.pem'),
    keyPem: read('member-key.pem'),
    certificatePem: read('member.pem'),
  };
  const url = `https://127.0.0.1:${deployment.root.port}`;
  return call({ url, method: 'GET', path: '/v1/children/objects/prices', trust });
}

test('a root is replaced from a file, and no site restarts', { timeout: 900_000 }, async () => {
  const deployment = await startDeployment();
  const { directory, root } = deployment;
  try {
    const ulm = await deployment.addOrchestrator('ulm', 'root', true);
    await deployment.addOrchestrator('stolen', 'root', false);
    for (const name of ['manifests', 'menu']) mkdirSync(join(directory, name));
    writeFileSync(join(directory, 'menu/today'), 'soup');
    await run(deployment, 'artifact put menu menu');
    await release(deployment, '1');
    await follow(deployment, 'tendril backup hq.age');
    expect(await follow(deployment, 'age --decrypt')).toMatch(
      /^manifest.json\nstate.json.gz\n(blobs\/\w+\n){2}$/,
    );

    await run(deployment, 'site remove stolen');
    await release(deployment, '2');
    const jena = await deployment.addOrchestrator('jena', 'root', true);
    await deployment.running('root', 'pos', 2, WAIT_MS);
    const before = [ulm.instances(), jena.instances()];

    await root.kill();
    rmSync(root.directory, { recursive: true });
    rmSync(join(directory, 'config.yaml'));
    await follow(deployment, 'tendril restore hq.age');
    const outdated = await untilDiffShows(deployment, [
      'site ulm:\n  service pos is replaced (env.VERSION, secrets)\n\n',
      'site stolen: stays held, because ulm reports that it was removed',
      'site jena: not in the backup',
    ]);
    expect(await run(deployment, 'status')).toContain('Held after a restore');
    expect(await run(deployment, 'audit list')).toMatch(/download +orchestrator\/backup/);

    await follow(deployment, 'restore admit');
    await follow(deployment, 'tendril apply -f manifests/');
    const diff = await untilDiffShows(deployment, ['ulm: no differences', 'jena: no differences']);
    await expect(follow(deployment, 'accept CODE', { CODE: codeIn(outdated) })).rejects.toThrow(
      'does not match',
    );
    expect(await follow(deployment, 'accept CODE', { CODE: codeIn(diff) })).toBe(
      'Accepted ulm, jena.\n',
    );
    await deployment.running('root', 'pos', 2, WAIT_MS);
    expect([ulm.instances(), jena.instances()]).toEqual(before);
    await expect(readObjectAs(deployment, 'ulm')).rejects.toMatchObject({ code: 'not_found' });
    await expect(readObjectAs(deployment, 'stolen')).rejects.toMatchObject({
      code: 'not_a_member',
    });

    // A new node gets the restored artifact.
    await deployment.addNode('new', 'root');
    await deployment.running('root', 'pos', 3, WAIT_MS);
  } finally {
    await deployment.abandon();
  }
});
