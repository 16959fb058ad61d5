import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { chainTo, type UserSwitch } from './exec-chain.ts';

const ENTRANCE: UserSwitch = { words: ['/usr/bin/env', '--'], namespace: 0, hasOwnId: true };

function outputOf(
  executable: string,
  args: readonly string[],
  environment: Record<string, string>,
  entrance: UserSwitch | null,
) {
  const chain = chainTo({ executable, args, workingDir: '/usr' }, [], environment, entrance);
  const [program, ...words] = chain.words;
  const { stdout, stderr } = spawnSync(program, words, {
    cwd: '/',
    env: chain.environment,
    // Files that exec does not close, some with a descriptor of two digits.
    stdio: ['ignore', 'pipe', 'pipe', ...Array.from({ length: 12 }, () => 'pipe' as const)],
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  return stdout;
}

it.each([null, ENTRANCE])(
  'hands words and environment on as they are, whatever a shell would make of them',
  (entrance) => {
    const awkward = {
      n: '1',
      T0: 'a b',
      TT1: '$HOME "\'`x`\n*',
      UID: '7',
      PATH: '',
      TENDRIL_NODE: 'x',
    };
    const print =
      'console.log(JSON.stringify([process.argv.slice(1), process.env, process.cwd()]))';
    const words = ['a b', '$HOME', '"', '', '*'];
    const [args, environment, folder] = JSON.parse(
      outputOf(process.execPath, ['-e', print, ...words], awkward, entrance),
    );
    expect(args).toEqual(words);
    const { NODE_V8_COVERAGE } = process.env; // Node passes this variable to every child
    expect(environment).toEqual({ ...awkward, NODE_V8_COVERAGE, PWD: '/usr' });
    expect(folder).toBe('/usr');
  },
);

it.each([null, ENTRANCE])(
  'closes all files of tendril but standard input, output and error',
  (entrance) => {
    // 3 is the directory that `ls` reads.
    expect(outputOf('/bin/ls', ['/proc/self/fd'], {}, entrance)).toBe('0\n1\n2\n3\n');
  },
);

it('keeps the environment of the spec from programs that run as root', () => {
  const spec = { LD_PRELOAD: '/evil.so', PATH: '/evil', GLIBC_TUNABLES: 'evil' };
  const { environment } = chainTo(
    { executable: '/x', args: [], workingDir: '/' },
    [],
    { ...spec, TENDRIL_NODE: 'n' },
    ENTRANCE,
  );
  expect(Object.keys(environment).filter((name) => !/^(TENDRIL_\w+|T+\d+)$/.test(name))).toEqual(
    [],
  );
});

it('makes the kernel prefer the instance when memory runs out', () => {
  const own = spawnSync('cat', ['/proc/self/oom_score_adj'], { encoding: 'utf8' }).stdout;
  expect(Number(outputOf('/bin/cat', ['/proc/self/oom_score_adj'], {}, null))).toBeGreaterThan(
    Number(own),
  );
});
