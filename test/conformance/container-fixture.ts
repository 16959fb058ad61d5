/** The programs of the runtime suite (runtime.ts) as containers, for any engine. */
import { basename, dirname, join } from 'node:path';
import { NODE_LABEL } from '../../src/adapters/docker/container-config.ts';
import { ContainerRuntime } from '../../src/adapters/docker/container-runtime.ts';
import { components } from '../../src/adapters/docker/testing.ts';
import type { EngineRig } from '../rig/docker.ts';
import type { OciRig } from './oci-fixture.ts';
import type { Programs, RuntimeFixture } from './runtime-node.ts';

const idle = 'while :; do sleep 0.1; done';

export function containerPrograms(image: string): Programs {
  const sh = (script: string) => ({
    runtime: 'container' as const,
    image,
    command: ['sh', '-c', script],
  });

  return {
    serve: () => ({
      runtime: 'container',
      image,
      command: [
        'sh',
        '-c',
        'mkdir /www; echo hello >/www/index.html; exec httpd -f -p 8080 -h /www',
      ],
      ports: [{ containerPort: 8080 }],
    }),
    serveWhen: (file) => ({
      ...sh(
        `mkdir /www; echo hello >/www/index.html; while [ ! -e /seen/${basename(file)} ]; do sleep 0.05; done; exec httpd -f -p 8080 -h /www`,
      ),
      mounts: [{ source: dirname(file), target: '/seen', readOnly: true }],
      ports: [{ containerPort: 8080 }],
    }),
    tick: () => sh('i=1; while :; do echo "tick $i"; i=$((i+1)); sleep 0.05; done'),
    exit: (code) => sh(`echo bye; exit ${code}`),
    exitWhen: (file, code) => ({
      ...sh(`while [ ! -e /seen/${basename(file)} ]; do sleep 0.05; done; exit ${code}`),
      mounts: [{ source: dirname(file), target: '/seen', readOnly: true }],
    }),
    polite: () => sh(`trap 'echo asked; exit 0' TERM; echo ready; ${idle}`),
    stubborn: () => sh(`trap '' TERM; echo ready; ${idle}`),
    print: (count) =>
      sh(
        `i=1; while [ $i -le ${count} ]; do echo "out $i"; echo "err $i" >&2; i=$((i+1)); done; echo end; ${idle}`,
      ),
    flood: (bytes) =>
      sh(
        `yes 0123456789012345678901234567890123456789 | head -c ${bytes}; echo; while :; do echo end; sleep 1; done`,
      ),
    environment: (env) => ({
      ...sh(`env; echo end; ${idle}`),
      env,
      ports: [{ name: 'http' }, { name: 'second-one' }],
    }),
    printFile: () => ({
      ...sh('show() { cat /conf/a; echo; }; trap show HUP; show; while :; do sleep 0.05; done'),
      files: [{ path: '/conf/a', text: 'one', onChange: 'signal' }],
    }),
    write: (folder) =>
      sh(
        `mkdir ${folder}; head -c 100000 /dev/zero > ${folder}/a; ln -s /etc/passwd ${folder}/link`,
      ),
    missing: () => ({ runtime: 'container', image, command: ['no-such-program'] }),
  };
}

/** `image`: one with busybox, which the rig has. */
export function containerFixture(rig: EngineRig | OciRig, image: string): RuntimeFixture {
  if ('fixture' in rig) return rig.fixture;
  return {
    programs: containerPrograms(image),
    create: (directory, node) =>
      new ContainerRuntime(components, {
        node,
        directory: join(directory, 'files'),
        dockerHost: rig.dockerHost,
      }),
    leftovers: async (_directory, node, id) => {
      const names = await rig.docker(
        'ps',
        '-a',
        '--filter',
        `label=${NODE_LABEL}=${node}`,
        '--format',
        '{{.Names}}',
      );
      return names.split('\n').filter((name) => name.endsWith(id));
    },
  };
}
