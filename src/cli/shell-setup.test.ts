import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CliRig } from './testing/cli-rig.ts';
import { serviceView } from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function ok(words: string, options = {}): Promise<string> {
  const { code, stdout, stderr } = await rig.run(words, options);
  expect(stderr).toBe('');
  expect(code).toBe(0);
  return stdout;
}

describe('contexts', () => {
  it('are listed, selected and deleted', async () => {
    expect(await ok('context list')).toBe(`CURRENT   NAME   SERVER\n*         home   ${rig.url}\n`);
    expect((await rig.run('context use nope')).code).toBe(3);
    expect(await ok('context delete home')).toBe('context home deleted\n');
    expect((await rig.run('status')).stderr).toBe(
      'error: No orchestrator is selected\n  hint: Start one with `tendril up`, select a context (tendril context list), or pass --server and --token.\n',
    );
  });
});

describe('completion', () => {
  it('completes commands, flags, choices and names', async () => {
    rig.backend.putService(serviceView());
    expect(await ok('__complete sca')).toBe('scale\tchange the number of instances of a service\n');
    expect(await ok('__complete get svc --sel')).toMatch(/^--selector\t/);
    expect(await ok('__complete get svc -o js')).toBe('json\n');
    expect(await ok('__complete describe service w')).toBe('web\n');
    expect(await ok('__complete --context h')).toBe('home\n');
    for (const shell of ['bash', 'zsh', 'fish'])
      expect(await ok(`completion ${shell}`)).toContain('tendril __complete');
  });
});
