/** The tokens of the previous release after an upgrade. */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { previousProgram } from '../rig/previous-release.ts';
import { PROGRAM } from '../rig/tendril-process.ts';
import { asHolderOf } from '../rig/token-holder.ts';

test('admin and viewer tokens keep their rights', async () => {
  const previous = await previousProgram();
  const deployment = await startDeployment({ program: () => previous });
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
