import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { CliRig } from '../testing/cli-rig.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

it.each(['volume export db/data', 'bundle create -f compose.yaml'])(
  '%s asks before it overwrites a file, and never overwrites a recovery key',
  async (command) => {
    const path = join(rig.directory, 'old');
    await writeFile(path, 'sales');
    const declined = await rig.run(`${command} old`, { terminal: true, stdin: 'n\n' });
    expect(declined.stderr).toContain('This overwrites old.');
    expect(await readFile(path, 'utf8')).toBe('sales');
    await writeFile(path, '# a comment\nAGE-SECRET-KEY-1ABC\n');
    expect((await rig.run(`${command} old`)).stderr).toContain('old contains a recovery key');
  },
);
