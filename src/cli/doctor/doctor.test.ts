import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CliRig } from '../testing/cli-rig.ts';
import { checkKernelSettings } from './machine-checks.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

describe('doctor', () => {
  it('checks the connection and this machine', async () => {
    const { stdout } = await rig.run('doctor -o json');
    const results = Object.fromEntries(
      JSON.parse(stdout).items.map((check: { name: string; result: string }) => [
        check.name,
        check.result,
      ]),
    );
    expect(results).toMatchObject({
      context: 'ok',
      reach: 'ok',
      token: 'ok',
      version: 'ok',
      'node.js': 'ok',
      'data directory': 'ok',
    });
    expect(Object.keys(results)).toEqual(
      expect.arrayContaining([
        'containers',
        'restic',
        'python',
        'vm',
        'cgroups',
        'isolation',
        'kernel',
        'latency',
        'disk',
        'clock',
        'certificate',
      ]),
    );
  });

  it.each([
    ['0', '1', undefined],
    ['1', '1', 'fs.leases-enable=0.'],
    ['1', '0', 'fs.leases-enable=0 fs.protected_hardlinks=1.'],
  ])('checks leases-enable=%s and protected_hardlinks=%s', async (leases, links, settings) => {
    await writeFile(join(rig.directory, 'leases-enable'), `${leases}\n`);
    await writeFile(join(rig.directory, 'protected_hardlinks'), `${links}\n`);
    const { advice } = await checkKernelSettings(rig.directory);
    expect(advice?.split('sysctl ')[1]).toBe(settings);
  });

  it('says what is wrong with DOCKER_HOST, and which socket there is', async () => {
    const doctor = async (env: Record<string, string>) => (await rig.run('doctor', { env })).stdout;
    const remote = await doctor({ DOCKER_HOST: 'ssh://ada:tiger@box' });
    expect(remote).toMatch(/warn +containers +DOCKER_HOST uses ssh:.*\n.*on this machine/);
    expect(remote).not.toContain('tiger');
    const file = join(rig.directory, 'docker.sock');
    await writeFile(file, '');
    expect(await doctor({ DOCKER_HOST: `unix://${file}` })).toContain(
      `no container engine is responding at ${file} (DOCKER_HOST)`,
    );
    const missing = await doctor({
      DOCKER_HOST: 'unix:///no.sock',
      XDG_RUNTIME_DIR: rig.directory,
    });
    expect(missing).toContain('there is no socket /no.sock (DOCKER_HOST)');
    expect(missing).toContain(`Set DOCKER_HOST=unix://${file}`);
  });

  it('fails with advice when the orchestrator is unreachable', async () => {
    await rig.stop();
    const { code, stdout } = await rig.run('doctor');
    expect(code).toBe(1);
    expect(stdout).toMatch(
      / {2}fail {2}reach +Connection failed: .*: connection refused: .*\n +-> Check the address/,
    );
  });
});
