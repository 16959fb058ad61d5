import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { VIEWER } from '../api/testing/memory-backend.ts';
import { COMMANDS } from './command-list.ts';
import { CliRig } from './testing/cli-rig.ts';
import { assignedServiceView } from './testing/views.ts';

let rig: CliRig;
beforeEach(async () => {
  rig = await CliRig.open();
});
afterEach(() => rig.close());

async function ok(words: string, options = {}): Promise<string> {
  const { code, stdout, stderr } = await rig.run(words, options);
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
}

describe('exit codes and errors', () => {
  it.each([
    ['scale web-1 0', 'service web-1'],
    ['delete service web-1', 'KIND NAME.'],
  ])('%s is refused, because the parent owns the service', async (words, described) => {
    rig.backend.putService(assignedServiceView('web-1'));
    expect(await rig.run(words)).toMatchObject({
      code: 4,
      stderr: `error: Conflict: the parent owns service web-1; change it there\n  hint: Check the current state: tendril describe ${described}\n`,
    });
  });

  it.each([
    'exec web df -h',
    '--site ulm exec -n team web -it df -l /tmp',
    'exec web df --site ulm',
    'node shell n1 df -h',
    'run --timeout 5s df -V',
  ])('%s asks for --, instead of guessing whose option it is', async (words) => {
    const { code, stderr, stdout } = await rig.run(words);
    expect([code, stdout, stderr]).toEqual([2, '', expect.stringContaining('Put -- before df')]);
  });

  it.each(['exec web -h', 'exec --site ulm web -h', 'run --timeout 5s -h'])(
    '%s shows help',
    async (words) => expect(await ok(words)).toContain('Usage: tendril'),
  );

  it('image push with a path suggests --archive', async () => {
    expect((await rig.run('image push ./till.tar')).stderr).toContain('IMAGE --archive FILE');
  });

  it.each<[string, number, string]>([
    ['gte', 2, "error: unknown command 'gte'\n(Did you mean get?)\n  hint: tendril --help\n"],
    ['get svc --bogus', 2, "error: unknown option '--bogus'\n  hint: tendril get --help\n"],
    ['get', 2, "error: missing required argument 'kind'\n  hint: tendril get --help\n"],
    [
      'get pods',
      2,
      'error: Unknown kind "pods". Tendril calls them instances: tendril get instances.\n  hint: tendril get --help\n',
    ],
    [
      'get servces',
      2,
      'error: Unknown kind "servces". Did you mean services?\n  hint: tendril get --help\n',
    ],
    [
      'logs deploy/api',
      2,
      'error: Unknown kind "deploy". Tendril calls them services: tendril get services.\n  hint: tendril logs --help\n',
    ],
    ['scale deploy/api 3', 2, ''],
    [
      'node ls',
      2,
      "error: unknown command 'ls'\n(Did you mean list?)\n  hint: tendril node --help\n",
    ],
    [
      'get things web',
      2,
      `error: Unknown kind "things". The help lists the kinds.\n  hint: tendril get --help\n`,
    ],
    ['delte svc web', 2, "error: unknown command 'delte'\n  hint: tendril --help\n"],
    [
      'node drian n1',
      2,
      "error: unknown command 'drian'\n(Did you mean drain?)\n  hint: tendril node --help\n",
    ],
    [
      'node remote n1',
      2,
      "error: unknown command 'remote'\n(Did you mean demote?)\n  hint: tendril node --help\n",
    ],
    ['drain n1', 2, "error: unknown command 'drain'\n  hint: tendril node drain NAME\n"],
    ['service ls', 2, "error: unknown command 'service'\n  hint: tendril get services\n"],
    ['get svc -w -o name -l (', 2, ''],
    [
      'scale web many',
      2,
      'error: The request is not valid: "many" is not a number of instances; use a whole number, for example 3\n  hint: tendril scale --help\n',
    ],
    [
      'scale web -1',
      2,
      'error: The request is not valid: "-1" is not a number of instances; use a whole number, for example 3\n  hint: tendril scale --help\n',
    ],
    [
      'scale web=5',
      2,
      'error: The request is not valid: the number of instances is missing: tendril scale web 5\n  hint: tendril scale --help\n',
    ],
    [
      'scale web',
      2,
      'error: The request is not valid: the number of instances is missing: tendril scale web 3\n  hint: tendril scale --help\n',
    ],
    [
      'get svc nope',
      3,
      'error: Not found: service nope\n  hint: List them: tendril get services\n',
    ],
    ['delete svc nope', 3, ''],
    ['user delete nope --yes', 3, ''],
    [
      'delete svc web --orphan',
      2,
      'error: The request is not valid: --cascade, --orphan, --stop and --force are for topologies: delete service/web without them\n  hint: tendril delete --help\n',
    ],
    ['delete topology milan --orphan --cascade', 2, ''],
    ['delete topology milan --orphan', 3, ''],
    ['--token guess status', 4, ''],
    [`--token ${VIEWER} scale web 3`, 4, ''],
    [
      '--server 127.0.0.1:1 status',
      5,
      'error: Connection failed: https://127.0.0.1:1 (--server): connection refused: no program listens on that port\n  hint: Check the address and the network, then run: tendril doctor.\n',
    ],
    ['--context other status', 2, ''],
    ['apply -f nope.yaml', 2, 'error: The manifest is not valid\n  nope.yaml: does not exist\n'],
  ])('%s', async (words, code, stderr) => {
    const run = await rig.run(words);
    expect(run).toMatchObject({ code, stdout: '' });
    if (stderr !== '') expect(run.stderr).toBe(stderr);
    expect(run.stderr).toMatch(/^error: /);
  });

  it('delete --ignore-not-found succeeds without the resource', async () => {
    expect(await ok('delete svc nope --ignore-not-found')).toBe('');
  });

  it('help and version succeed without an orchestrator', async () => {
    expect(await ok('')).toContain('Usage: tendril COMMAND [options]');
    expect(await ok('help --all')).toContain('  130  interrupted by Ctrl-C');
    expect(await ok('help get')).toContain('Examples:');
    expect(await ok('--version')).toBe('0.1.0\n');
    expect(await ok('version')).toMatch(/^tendril 0\.1\.0 \(Node /);
  });

  it('help fits a terminal of 80 by 24, and help --all has every command', async () => {
    const short = await ok('--help');
    expect(short).toMatch(/^(.{0,80}\n){1,23}$/);
    expect(short).toContain('Most used:\n');
    const all = await ok('help --all');
    for (const { name } of COMMANDS) expect(all).toContain(`\n  ${name} `);
    expect(all).toContain('--site <path>');
  });

  it('schema prints only JSON', async () => {
    expect(JSON.parse(await ok('schema'))).toMatchObject({ title: 'Tendril manifest' });
  });

  it('accepts additional commands, such as up', async () => {
    const up = {
      name: 'up',
      group: 'Most used:' as const,
      summary: 'start a node',
      load: () =>
        Promise.resolve({
          register: (program: import('commander').Command) =>
            void program.command('up').action(() => {}),
        }),
    };
    expect(await ok('up', { program: { more: [up] } })).toBe('');
    expect(await ok('--help', { program: { more: [up] } })).toMatch(
      /Most used:\n {2}up +start a node\n/,
    );
  });
});
