/** Requests of users that go down to a cluster of the previous release (AC11). */
import { expect, test } from 'vitest';
import { startDeployment } from '../rig/deployment.ts';
import { previousProgram } from '../rig/previous-release.ts';

test('an older cluster serves admins and viewers of everything, and no other user', async () => {
  const previous = await previousProgram();
  const site = await startDeployment({
    clusters: { garching: 0 },
    program: (name) => (name === 'garching' ? previous : undefined),
  });
  const atRoot = (line: string) => site.cli('--context', 'root', ...line.split(' '));
  const createUser = async (line: string) => {
    const { stdout } = await atRoot(`user create ${line}`);
    const token = /tdl1\.\S+/.exec(stdout)?.[0];
    return (command: string) => atRoot(`--token ${token} --cluster garching ${command}`);
  };
  try {
    await site.apply('garching', 'web', { replicas: 0 });
    const [admin, viewer, developer] = await Promise.all([
      createUser('ada --role admin'),
      createUser('vic --role viewer'),
      createUser('dev --role developer --namespace default'),
    ]);
    expect((await viewer('get services -o name')).stdout).toBe('service/web\n');
    expect((await viewer('scale web 1')).stderr).toMatch(/release\s+without\s+users/);
    expect((await developer('get services')).stderr).toMatch(/release\s+without\s+users/);
    expect(await admin('scale web 0')).toMatchObject({ exitCode: 0 });
  } finally {
    await site.close();
  }
});
