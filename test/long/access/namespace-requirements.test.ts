/** host-access/meets-requirements, through the tree and at a site. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

test('a developer reaches only the required runtime and nodes', { timeout: 300_000 }, async () => {
  const edge = await startDeployment({ clusters: { jena: 2 }, rootWorks: true });
  onTestFinished(() => edge.close());
  const tendril = async (words: string) => {
    const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
    if (exitCode !== 0) throw new Error(stderr);
    return stdout.trim();
  };
  const apply = async (flags: string, kind: string, name: string, spec: object) => {
    const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
    await writeFile(join(edge.directory, 'm.json'), JSON.stringify(manifest));
    return tendril(`apply -f m.json ${flags}`.trim());
  };
  const labels = { 'trusted/team': 'lab' };
  await apply('', 'Namespace', 'default', {
    require: { runtimes: ['process'], nodeLabels: labels },
  });
  for (const child of ['site label jena', 'node label jena/jena-2'])
    await tendril(`${child} trusted/team=lab`);
  const ada = `--token ${await tendril('user create ada --role developer --namespace default')}`;
  await edge.until('jena knows ada', () => tendril(`${ada} --site jena whoami`), 60_000);

  const program = { runtime: 'process', command: ['sleep', '1000000'] };
  const placement = { labels };
  for (const flags of [ada, `${ada} --site jena`]) {
    await expect(apply(flags, 'Service', 'web', program)).rejects.toThrow('trusted/team=lab');
    const script = { runtime: 'python', script: 'pass', select: 'trusted/team=lab' };
    await expect(apply(flags, 'Task', 'job', script)).rejects.toThrow('python is not allowed');
    await expect(tendril(`${flags} run --on trusted/team!=lab -- true`)).rejects.toThrow(
      'trusted/team=lab',
    );
  }
  expect(await tendril(`${ada} run --on trusted/team=lab -- echo ran`)).toBe('ran');
  await apply(ada, 'Service', 'web', { ...program, placement, replicas: 3 });
  const nodes = async () => (await edge.running('root', 'web', 3, 60_000)).map(({ node }) => node);
  expect(new Set(await nodes())).toEqual(new Set(['jena/jena-2']));
  const [first] = await edge.running('root', 'web', 3);
  for (const node of ['root', 'jena/jena-1'])
    await expect(
      tendril(`${ada} migrate ${first?.id} --to ${node} --wait --timeout 10s`),
    ).rejects.toThrow(/label|Conflict/);
});
