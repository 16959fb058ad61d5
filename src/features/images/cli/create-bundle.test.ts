import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { CliRig } from '../../../cli/testing/cli-rig.ts';

test("a bundle names the service whose image is a site's value", async () => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  const services = { db: { image: 'postgres:16' }, till: { image: 'till:$TAG' } };
  const project = { name: 'shop', 'x-tendril': { perSite: true }, services };
  await writeFile(join(rig.directory, 'compose.yaml'), JSON.stringify(project));
  const { stderr } = await rig.run('bundle create shop.bundle -f compose.yaml');
  expect(stderr).toContain('the image of shop-till reads a variable that is not set here');
});
