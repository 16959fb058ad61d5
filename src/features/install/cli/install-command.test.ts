import { expect, onTestFinished, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';

test('without packages, a terminal gets the command that joins with the token', async () => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  const create = 'token create --role site --name ulm';
  expect((await rig.run(create, { terminal: true })).stderr).toContain(
    `tendril up --parent ${rig.url} --name ulm --token-file FILE\n`,
  );
  expect((await rig.run(create)).stderr).not.toContain('tendril up');
});
