import { runtimeConformance } from '../../../test/conformance/runtime.ts';
import type { RuntimeFixture } from '../../../test/conformance/runtime-node.ts';
import { series } from '../../../test/rig/series.ts';
import { Cgroups } from '../shared/linux/cgroup.ts';
import { createProcessRuntime } from './process.ts';
import { clock, leftovers } from './testing.ts';

const SERVE =
  'require("http").createServer((_, r) => r.end("hello")).listen(process.env.PORT, "127.0.0.1")';

const fixture = (cgroups?: Cgroups, asked: { isolation?: 'none' } = {}): RuntimeFixture => {
  const node = (script: string) => ({
    runtime: 'process' as const,
    command: [process.execPath, '-e', script],
    ...asked,
  });
  const shell = (script: string) => ({
    runtime: 'process' as const,
    command: ['sh', '-c', script],
    ...asked,
  });
  return {
    sharesHosts: asked.isolation === 'none',
    programs: {
      serve: () => ({ ...node(SERVE), ports: [{}] }),
      serveWhen: (file) => ({
        ...node(
          `const wait = setInterval(() => fs.existsSync("${file}") && (clearInterval(wait), ${SERVE}), 50)`,
        ),
        ports: [{}],
      }),
      tick: () => shell('n=0; while :; do n=$((n+1)); echo "tick $n"; sleep 0.05; done'),
      exit: (code) => shell(`echo bye; exit ${code}`),
      exitWhen: (file, code) =>
        shell(`while [ ! -e "${file}" ]; do sleep 0.05; done; exit ${code}`),
      polite: () =>
        node(
          'process.on("SIGTERM", () => { console.log("asked"); process.exit(0) }); setInterval(() => {}, 1e6); console.log("ready")',
        ),
      stubborn: () => shell('trap "" TERM; echo ready; while :; do sleep 0.05; done'),
      print: (count) =>
        shell(
          `n=0; while [ $n -lt ${count} ]; do n=$((n+1)); echo "out $n"; echo "err $n" >&2; done; echo end; exec sleep 1000`,
        ),
      flood: (bytes) =>
        shell(
          `yes "a line of a flood that does not end" | head -c ${bytes}; echo; while :; do echo end; sleep 1; done`,
        ),
      environment: (env) => ({
        ...shell('env; echo end; exec sleep 1000'),
        env,
        ports: [{}, { name: 'second-one' }],
      }),
      printFile: () => ({
        ...shell('show() { cat conf/a; echo; }; trap show HUP; show; while :; do sleep 0.05; done'),
        files: [{ path: 'conf/a', text: 'one', onChange: 'signal' }],
      }),
      write: (folder) =>
        shell(
          `mkdir ${folder}; head -c 100000 /dev/zero > ${folder}/a; ln -s /etc/passwd ${folder}/link`,
        ),
      missing: () => ({ runtime: 'process', command: ['no-such-program-anywhere'] }),
    },
    create: (directory, nodeUid) =>
      createProcessRuntime(
        { clock, cgroups },
        {
          directory,
          nodeUid,
          volumes: `${directory}.data/volumes`,
          isIsolationOptional: asked.isolation === 'none',
        },
      ),
    leftovers: (directory, nodeUid, id) => leftovers('process', directory, nodeUid, id),
  };
};

const VARIANTS = [
  ['', () => fixture()],
  [', on a system without control groups', () => fixture(Cgroups.none())],
  // isolation.test.ts always tests what differs without isolation.
  [', without isolation', () => fixture(undefined, { isolation: 'none' })],
] as const;

for (const [suffix, create] of series(VARIANTS.slice(0, 2), VARIANTS.slice(2)))
  runtimeConformance('process', create, suffix);
