/** Guests for the suite in runtime.ts. Most are unikernels, which boot much faster than Linux. */
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { clock, leftovers } from '../../src/adapters/native/testing.ts';
import { qmpPathOf } from '../../src/adapters/native/vm/qemu-launcher.ts';
import { withQmp } from '../../src/adapters/native/vm/qmp.ts';
import {
  createVmRuntime,
  type GuestArchitecture,
} from '../../src/adapters/native/vm/vm-runtime.ts';
import { bootArtifactsOf } from '../../src/core/model/spec/vm.ts';
import { LINUX_COMMAND_LINE, LINUX_MEMORY, linuxGuest, SERVE_HTTP } from '../rig/guests.ts';
import * as x86 from '../rig/unikernels.ts';
import { type Programs, type RuntimeFixture, until } from './runtime-node.ts';

const HTTP = { containerPort: 80 };
const SERVE_HTTP_AT_POWER_BUTTON = [
  'mkfifo /tmp/pressed',
  "echo '#!/bin/sh\nrm $0; echo > /tmp/pressed' > /etc/acpi/PWRF/00000080",
  `read _ < /tmp/pressed; killall acpid; ${SERVE_HTTP}`,
].join('; ');

/** Stands in for the artifacts of a node. */
export class GuestFiles {
  readonly folder = mkdtempSync(join(tmpdir(), 'tendril-guests-'));
  readonly #paths = new Map<string, string>();

  /** Returns the name of a new artifact with these contents, or with this file. */
  add(contents: Buffer | string): string {
    const name = `file-${this.#paths.size}`;
    const path = typeof contents === 'string' ? contents : join(this.folder, name);
    if (typeof contents !== 'string') writeFileSync(path, contents, { mode: 0o555 });
    this.#paths.set(name, path);
    return name;
  }

  pathOf(name: string): string {
    return this.#paths.get(name) ?? name;
  }

  unikernel(...steps: readonly x86.Instructions[]) {
    return { runtime: 'vm' as const, kernel: this.add(x86.unikernel(...steps)) };
  }

  linux(script: string) {
    const guest = linuxGuest(join(this.folder, `initrd-${this.#paths.size}`), script);
    // Instances get hard links, which cannot lead to another file system.
    const kernel = this.#paths.has('linux') ? 'linux' : this.#addLinux(guest.kernel);
    return {
      runtime: 'vm' as const,
      kernel,
      initrd: this.add(guest.initrd),
      commandLine: LINUX_COMMAND_LINE,
      resources: { cpu: 1, memory: LINUX_MEMORY },
    };
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }

  #addLinux(path: string): string {
    this.#paths.set('linux', join(this.folder, 'linux'));
    copyFileSync(path, this.pathOf('linux'));
    return 'linux';
  }
}

export function vmFixture(files: GuestFiles, architecture?: GuestArchitecture): RuntimeFixture {
  return {
    programs: programsOf(files),
    create: (directory, nodeUid) => {
      const runtime = createVmRuntime({ clock }, { directory, nodeUid }, architecture);
      const start = runtime.start.bind(runtime);
      runtime.start = async (request) => {
        const { id, spec } = request.assignment;
        const artifacts = bootArtifactsOf(spec).map(({ name, path }) => ({
          path,
          source: files.pathOf(name),
        }));
        const endpoints = await start({ ...request, artifacts });
        if (spec.env.PRESS_WHEN) void pressWhen(spec.env.PRESS_WHEN, join(directory, id));
        return endpoints;
      };
      return runtime;
    },
    leftovers: (directory, nodeUid, id) => leftovers('vm', directory, nodeUid, id),
  };
}

/** A guest sees no file of the host. So its power button is pressed while the file exists. */
function pressWhen(file: string, own: string): Promise<void> {
  const socket = qmpPathOf({ own, work: join(own, 'work') });
  const pressUntilRemoved = async () => {
    if (existsSync(file))
      await withQmp(clock, socket, (qmp) => qmp.execute('system_powerdown')).catch(() => {});
    return !existsSync(own);
  };
  return until('the instance is removed', pressUntilRemoved, Infinity);
}

function programsOf(files: GuestFiles): Programs {
  const { print, enablePowerButton, awaitPowerButton } = x86;
  const numbers = (count: number) => Array.from({ length: count }, (_, index) => index + 1);
  const unable = () => {
    throw new Error('a guest shares no files with its node');
  };
  return {
    serve: () => ({ ...files.linux(SERVE_HTTP), ports: [HTTP] }),
    serveWhen: (file) => ({
      ...files.linux(SERVE_HTTP_AT_POWER_BUTTON),
      ports: [HTTP],
      env: { PRESS_WHEN: file },
    }),
    tick: () =>
      files.unikernel(...numbers(2_000).flatMap((n) => [print(`tick ${n}\n`), x86.pause])),
    exit: (code) => files.unikernel(print('bye\n'), x86.exit(code)),
    exitWhen: (file, code) => ({
      ...files.unikernel(enablePowerButton, awaitPowerButton, x86.exit(code)),
      env: { PRESS_WHEN: file },
    }),
    polite: () =>
      files.unikernel(
        enablePowerButton,
        print('ready\n'),
        awaitPowerButton,
        print('asked\n'),
        x86.powerOff,
      ),
    stubborn: () => files.unikernel(print('ready\n')),
    print: (count) =>
      files.unikernel(...numbers(count).map((n) => print(`out ${n}\nerr ${n}\n`)), print('end\n')),
    flood: (bytes) =>
      files.linux(
        [
          'exec > /dev/hvc0; stty -F /dev/hvc0 -opost',
          `yes ${'x'.repeat(999)} | head -n 1000 > /tmp/megabyte`,
          `for _ in $(seq ${Math.ceil(bytes / 1e6)}); do cat /tmp/megabyte; done`,
          'while :; do echo end; sleep 1; done',
        ].join('; '),
      ),
    environment: (env) => ({
      ...files.linux('env; echo end'),
      env,
      ports: [HTTP, { name: 'second-one', containerPort: 81 }],
    }),
    printFile: unable,
    write: unable,
    missing: () => null,
  };
}
