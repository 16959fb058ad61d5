/** Tokens after an upgrade from the released program. */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { useEarlierRelease } from '../rig/earlier-release.ts';
import { PROGRAM } from '../rig/tendril-process.ts';
import { asHolderOf } from '../rig/token-holder.ts';

const earlier = useEarlierRelease();

test('admin and viewer tokens keep their rights', async () => {
  const deployment = await startDeployment({ program: () => earlier.program });
  try {
    const viewer = asHolderOf(deployment, 'root', await deployment.token('root', 'viewer'));
    await deployment.root.stop();
    deployment.root.program = PROGRAM;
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
