/** The runtime `javascript` passes the suite of all runtimes. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { prepareJavaScript } from '../../../src/adapters/native/javascript.ts';
import {
  createJavaScriptRuntime,
  detectNode,
} from '../../../src/adapters/native/module-runtimes.ts';
import { OwnNode } from '../../../src/adapters/native/own-node.ts';
import { NativeRuntime } from '../../../src/adapters/native/supervisor.ts';
import { clock, leftovers } from '../../../src/adapters/native/testing.ts';
import { runtimeConformance } from '../../conformance/runtime.ts';
import { type RuntimeFixture, RuntimeNode } from '../../conformance/runtime-node.ts';

const javascript = (script: string, ...args: string[]) => ({
  runtime: 'javascript' as const,
  script: `import fs from 'node:fs'; import http from 'node:http'; ${script}`,
  args,
});
const FOREVER = 'setInterval(() => {}, 1000);';
const SERVE =
  "http.createServer((_, answer) => answer.end()).listen(process.env.PORT, '127.0.0.1');";
const WAIT =
  'while (!fs.existsSync(process.argv[2])) await new Promise((go) => setTimeout(go, 50));';

const fixture = (): RuntimeFixture => ({
  programs: {
    serve: () => ({ ...javascript(SERVE), ports: [{}] }),
    serveWhen: (file) => ({ ...javascript(`${WAIT} ${SERVE}`, file), ports: [{}] }),
    tick: () => javascript("let n = 0; setInterval(() => console.log('tick ' + ++n), 50);"),
    exit: (code) => javascript("console.log('bye'); process.exit(+process.argv[2]);", `${code}`),
    exitWhen: (file, code) => javascript(`${WAIT} process.exit(${code});`, file),
    polite: () =>
      javascript(`
        process.on('SIGTERM', () => { console.log('asked'); process.exit(0); });
        console.log('ready'); ${FOREVER}`),
    stubborn: () => javascript(`process.on('SIGTERM', () => {}); console.log('ready'); ${FOREVER}`),
    print: (count) =>
      javascript(`
        for (let n = 1; n <= ${count}; n++) { console.log('out ' + n); console.error('err ' + n); }
        console.log('end'); ${FOREVER}`),
    flood: (bytes) =>
      javascript(`
        for (let n = 0; n < ${bytes}; n += 1000) console.log('x'.repeat(1000));
        setInterval(() => console.log('end'), 1000);`),
    environment: (env) => ({
      ...javascript(`
        for (const entry of Object.entries(process.env)) console.log(entry.join('='));
        console.log('end'); ${FOREVER}`),
      env,
      ports: [{}, { name: 'second-one' }],
    }),
    printFile: () => ({
      ...javascript(`
        const show = () => console.log(fs.readFileSync('conf/a', 'utf8'));
        process.on('SIGHUP', show); show(); ${FOREVER}`),
      files: [{ path: 'conf/a', text: 'one', onChange: 'signal' }],
    }),
    write: (folder) =>
      javascript(`
        fs.mkdirSync('${folder}');
        fs.writeFileSync('${folder}/a', 'x'.repeat(100000));
        fs.symlinkSync('/etc/passwd', '${folder}/link');`),
    missing: () => null,
  },
  create: (directory, nodeUid) =>
    createJavaScriptRuntime(
      { clock },
      { directory, nodeUid, volumes: `${directory}.data/volumes` },
    ),
  leftovers: (directory, nodeUid, id) => leftovers('javascript', directory, nodeUid, id),
});

runtimeConformance('javascript', fixture);

test('an instance runs a Node that only root can reach, without the flags of tendril', async () => {
  const base = mkdtempSync(join(tmpdir(), 'tendril-node-'));
  const hidden = join(base, 'node');
  symlinkSync(process.execPath, hidden);
  const prepare = prepareJavaScript(new OwnNode(hidden));
  const launcher = { name: 'javascript', detect: detectNode, prepare } as const;
  const create = (directory: string, nodeUid: string) =>
    new NativeRuntime(launcher, { clock }, { directory, nodeUid });
  const node = new RuntimeNode({ ...fixture(), create }, join(base, 'own'), `js-${process.pid}`);
  process.env.NODE_OPTIONS = '--no-warnings';
  try {
    await node.open();
    const facts = '[process.execPath, process.execArgv, process.env.NODE_OPTIONS]';
    await node.start('show-1', javascript(`console.log(JSON.stringify(${facts}));`));
    const [line = ''] = await node.linesUntil('show-1', () => true);
    expect(JSON.parse(line)).toEqual([
      '/run/tendril/instances/.nodejs/bin/node',
      ['--preserve-symlinks', '--preserve-symlinks-main'],
      null,
    ]);
  } finally {
    delete process.env.NODE_OPTIONS;
    await node.dispose();
    rmSync(base, { recursive: true });
  }
});
