/** The snapshot just before a migration has the last writes of the old version. */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { manifestOf, succeeds } from '../../rig/image-site.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { replaceRestic } from '../../rig/replace-restic.ts';

/** Hangs in the first pass that sees the till's last write, as if that were a large file. */
const SLOW_ONCE = `if find /data -name closed | grep -q . && mkdir /repository/slow; then sleep 1d; fi`;

function shopOf(version: string): object {
  const common = { runtime: 'process', update: { provenAfter: '1s' } };
  const volumes = [{ name: 'data', path: 'data' }];
  const migrate = { ...common, command: ['echo', version], restart: { policy: 'never' } };
  const till = {
    ...common,
    volumes,
    command: ['sh', '-c', `trap 'echo >data/closed; exit' TERM; sleep ${version}00d & wait`],
    dependsOn: [{ service: 'migrate', condition: 'completed' }],
  };
  const resources = [
    manifestOf('Service', 'db', { ...common, volumes, command: ['sleep', '100d'] }),
    manifestOf('Service', 'migrate', migrate),
    manifestOf('Service', 'till', till),
  ];
  return manifestOf('Application', 'shop', { resources });
}

inOwnNetwork('the snapshot before a migration', import.meta.filename, () => {
  test.each([
    ['is quick', ''],
    ['takes too long', SLOW_ONCE],
  ])('has the last write if the frozen pass %s', { timeout: 180_000 }, async (_, delay) => {
    replaceRestic(`#!/bin/sh\n${delay}\nexec /usr/bin/restic "$@"`);
    const box = await startDeployment({
      rootWorks: true,
      env: { DOCKER_HOST: 'unix:///nonexistent' },
    });
    onTestFinished(() => box.close());
    for (const release of ['1', '2'])
      await succeeds(box.cliWithInput(JSON.stringify(shopOf(release)), 'apply', '-f-', '--wait'));
    const script = `cd backups/shop
id=$(${process.execPath} -p 'require("./index.json").undoPoints.at(-1).snapshot')
/usr/bin/restic --no-cache --no-lock -p *.password -r */ ls $id; ls */`;
    const listed = String(execFileSync('sh', ['-ec', script], { cwd: box.root.directory }));
    expect(listed).toMatch(/^\/data\/.*\/closed$/m);
    expect(/^slow$/m.test(listed)).toBe(delay !== '');
  });
});
