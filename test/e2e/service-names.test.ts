/** A service has the same name at the root and at a site. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../rig/deployment.ts';

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { garching: 1 } });
});
afterAll(() => site?.close());

const POS = `apiVersion: tendril/v1
kind: Service
metadata: { name: pos }
spec: { runtime: process, command: [sleep, '1000000'], replicas: per-site }
`;

async function tendril(line: string): Promise<string> {
  const { exitCode, stderr, stdout } = await site.cli('--context', 'root', ...line.split(' '));
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

test("a site shows its parent's service by name, until it declares its own", async () => {
  await writeFile(join(site.directory, 'pos.yaml'), POS);
  await tendril('apply -f pos.yaml --wait');
  expect(await tendril('get instances')).toMatch(/^pos-1 +RUNNING +garching +garching-1 /m);
  expect(await tendril('get services --site garching')).toMatch(/^pos +RUNNING +1\/1 +parent /m);
  for (const line of ['describe service pos', 'history pos', 'events', 'top pos -o json'])
    expect(await tendril(`${line} --site garching`)).not.toContain('parent:');

  await tendril('apply -f pos.yaml --wait --site garching');
  const both = await tendril('get services --site garching');
  expect(both).toMatch(/^parent:pos +RUNNING +1\/1 +parent .*\npos +RUNNING +1\/1 +here /m);
  await tendril('delete service pos --site garching');
  expect(await tendril('get services -o name --site garching')).toBe('service/pos\n');
}, 120_000);
