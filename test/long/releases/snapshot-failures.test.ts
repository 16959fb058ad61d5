/** backups/default-never-fails-release, with a restic that is too old and with one that hangs. */
import { onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';
import { manifestOf, succeeds } from '../../rig/image-site.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { replaceRestic } from '../../rig/replace-restic.ts';

function shopOf(version: string): object {
  const common = { runtime: 'process', update: { provenAfter: '1s', deadline: '20s' } };
  const migrate = { ...common, command: ['echo', version], restart: { policy: 'never' } };
  const till = {
    ...common,
    command: ['sleep', `${version}00d`],
    volumes: [{ name: 'data', path: 'data' }],
    dependsOn: [{ service: 'migrate', condition: 'completed' }],
  };
  const resources = [
    manifestOf('Service', 'migrate', migrate),
    manifestOf('Service', 'till', till),
  ];
  return manifestOf('Application', 'shop', { resources });
}

inOwnNetwork('a migration whose snapshot fails', import.meta.filename, () => {
  test.each([
    ['0.11.0', 'restic'],
    ['0.18.0', 'half of update.deadline'],
  ])(
    'goes on with restic %s, and an event names %s',
    { timeout: 180_000 },
    async (version, cause) => {
      replaceRestic(
        `#!/bin/sh\n[ "$1" = version ] || exec sleep 1d\necho restic ${version} compiled`,
      );
      const fleet = await startDeployment({ env: { DOCKER_HOST: 'unix:///nonexistent' } });
      onTestFinished(() => fleet.close());
      await fleet.addOrchestrator('ulm', 'root', true);
      const apply = '--context root apply -f - --wait'.split(' ');
      for (const release of ['1', '2'])
        await succeeds(fleet.cliWithInput(JSON.stringify(shopOf(release)), ...apply));
      const warning = new RegExp(`no snapshot was taken before this migration: .*${cause}`);
      const isShown = async () =>
        warning.test(await succeeds(fleet.cli('--context', 'root', 'events')));
      await fleet.until('an event says why', isShown, 30_000);
    },
  );
});
