/** The runtime `javascript` passes the suite of all runtimes. */
import { createJavaScriptRuntime } from '../../src/adapters/native/module-runtimes.ts';
import { clock, leftovers } from '../../src/adapters/native/testing.ts';
import { runtimeConformance } from '../conformance/runtime.ts';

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

runtimeConformance('javascript', () => ({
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
        console.log('end'); ${FOREVER}`),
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
    createJavaScriptRuntime({ clock }, { directory, nodeUid, volumes: `${directory}.volumes` }),
  leftovers: (directory, nodeUid, id) => leftovers('javascript', directory, nodeUid, id),
}));
