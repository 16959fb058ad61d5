/** Tokens after an upgrade. */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { useNextRelease } from '../rig/next-release.ts';
import { asHolderOf } from '../rig/token-holder.ts';

const next = useNextRelease();

test('admin and viewer tokens keep their rights', async () => {
  const deployment = await startDeployment({});
  try {
    const viewer = asHolderOf(deployment, 'root', await deployment.token('root', 'viewer'));
    await deployment.root.stop();
    deployment.root.program = next.program;
    await deployment.root.start();

    await deployment.api('root').createToken({ role: 'voter' });
    expect(await viewer.call((client) => client.services())).toEqual([]);
    const tokens = await viewer.call((client) => client.tokens());
    expect(tokens.map(({ role }) => role).sort()).toEqual(['admin', 'viewer', 'voter']);
    await expect(
      viewer.call((client) => client.createToken({ role: 'worker' })),
    ).rejects.toMatchObject({ code: 'forbidden' });
  } finally {
    await deployment.close();
  }
});
