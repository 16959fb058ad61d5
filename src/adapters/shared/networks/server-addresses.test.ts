import { expect, onTestFinished, test } from 'vitest';
import { ServerAddresses } from './server-addresses.ts';

test('the missing parent of a root is not looked up, which Node would warn about', async () => {
  const warnings: Error[] = [];
  const note = (warning: Error) => void warnings.push(warning);
  process.on('warning', note);
  onTestFinished(() => void process.off('warning', note));
  expect(await new ServerAddresses(() => ['', '192.0.2.1']).list()).toEqual(['192.0.2.1']);
  await new Promise((resolve) => process.nextTick(resolve));
  expect(warnings).toEqual([]);
});
