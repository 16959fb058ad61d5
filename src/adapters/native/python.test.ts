import { chmod, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runtimeConformance } from '../../../test/conformance/runtime.ts';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { probeUser } from './linux/service-user.ts';
import { createPythonRuntime, PythonLauncher } from './python.ts';
import { clock, leftovers } from './testing.ts';

const python = (...lines: string[]) => ({
  runtime: 'python' as const,
  script: ['import os, signal, sys, time', ...lines, ''].join('\n'),
});
const FOREVER = 'time.sleep(1000)';

runtimeConformance('python', () => ({
  programs: {
    serve: () => ({
      ...python(
        'from http.server import HTTPServer, SimpleHTTPRequestHandler',
        'HTTPServer(("127.0.0.1", int(os.environ["PORT"])), SimpleHTTPRequestHandler).serve_forever()',
      ),
      ports: [{}],
    }),
    serveWhen: (file) => ({
      ...python(
        'from http.server import HTTPServer, SimpleHTTPRequestHandler',
        'while not os.path.exists(sys.argv[1]):',
        '  time.sleep(0.05)',
        'HTTPServer(("127.0.0.1", int(os.environ["PORT"])), SimpleHTTPRequestHandler).serve_forever()',
      ),
      args: [file],
      ports: [{}],
    }),
    tick: () =>
      python('n = 0', 'while True:', '  n += 1', '  print("tick", n)', '  time.sleep(0.05)'),
    exit: (code) => ({
      ...python('print("bye")', 'sys.exit(int(sys.argv[1]))'),
      args: [String(code)],
    }),
    exitWhen: (file, code) => ({
      ...python(
        'while not os.path.exists(sys.argv[1]):',
        '  time.sleep(0.05)',
        `sys.exit(${code})`,
      ),
      args: [file],
    }),
    polite: () =>
      python(
        'def asked(*_):',
        '  print("asked")',
        '  sys.exit(0)',
        'signal.signal(signal.SIGTERM, asked)',
        'print("ready")',
        FOREVER,
      ),
    stubborn: () =>
      python('signal.signal(signal.SIGTERM, signal.SIG_IGN)', 'print("ready")', FOREVER),
    print: (count) =>
      python(
        `for n in range(1, ${count + 1}):`,
        '  print("out", n)',
        '  print("err", n, file=sys.stderr)',
        'print("end")',
        FOREVER,
      ),
    flood: (bytes) =>
      python(
        `for n in range(${Math.ceil(bytes / 1000)}):`,
        '  print("x" * 1000)',
        'while True:',
        '  print("end")',
        '  time.sleep(1)',
      ),
    environment: (env) => ({
      ...python(
        'for item in os.environ.items():',
        '  print("%s=%s" % item)',
        'print("end")',
        FOREVER,
      ),
      env,
      ports: [{}, { name: 'second-one' }],
    }),
    printFile: () => ({
      ...python(
        'def show(*_):',
        '  print(open("conf/a").read())',
        'signal.signal(signal.SIGHUP, show)',
        'show()',
        'while True:',
        '  time.sleep(0.05)',
      ),
      files: [{ path: 'conf/a', text: 'one', onChange: 'signal' }],
    }),
    write: (folder) => ({
      ...python(
        'os.mkdir(sys.argv[1])',
        'open(sys.argv[1] + "/a", "w").write("x" * 100000)',
        'os.symlink("/etc/passwd", sys.argv[1] + "/link")',
      ),
      args: [folder],
    }),
    missing: () => null,
  },
  create: (directory, nodeUid) =>
    createPythonRuntime({ clock }, { directory, nodeUid, volumes: `${directory}.data/volumes` }),
  leftovers: (directory, nodeUid, id) => leftovers('python', directory, nodeUid, id),
}));

describe('python detection', () => {
  it('uses the first one on the PATH that the user of an instance may execute', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'tendril-python-'));
    try {
      await chmod(folder, 0o755);
      for (const [name, version] of [
        ['closed', '3.9.1'],
        ['open', '3.10.2'],
      ] as const) {
        await mkdir(join(folder, name));
        await writeFile(join(folder, name, 'python3'), `#!/bin/sh\necho ${version}\n`, {
          mode: 0o755,
        });
      }
      await chmod(join(folder, 'closed'), 0o700);
      const path = (...names: string[]) => names.map((name) => join(folder, name)).join(':');
      const both = new PythonLauncher(path('closed', 'open'), 'uid1');
      expect(await both.detect(null)).toEqual({ available: true, detail: 'Python 3.9.1' });
      expect(await both.detect(probeUser())).toEqual({ available: true, detail: 'Python 3.10.2' });
      expect(
        (await new PythonLauncher(path('closed'), 'uid1').detect(probeUser())).detail,
      ).toContain('accessible to services');
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  it('finds a Python that was installed after a failed start', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'tendril-python-'));
    try {
      const launcher = new PythonLauncher(folder, 'uid1');
      const spec = serviceSpecSchema.parse({ runtime: 'python', script: 'pass' });
      const runAs = {
        user: null,
        folders: { own: folder, work: folder },
        hostPath: (path: string) => path,
        volumePath: (path: string) => path,
      };
      const prepare = () => launcher.prepare({ id: 'a-1', service: 'a', spec }, runAs);
      await expect(prepare()).rejects.toMatchObject({ code: 'runtime_missing' });
      await writeFile(join(folder, 'python3'), '#!/bin/sh\necho 3.9.1\n', { mode: 0o755 });
      expect(await prepare()).toMatchObject({ executable: join(folder, 'python3') });
    } finally {
      await rm(folder, { recursive: true });
    }
  });

  it('reports what is missing', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'tendril-python-'));
    try {
      expect(await new PythonLauncher(folder, 'uid1').detect(null)).toEqual({
        available: false,
        detail: 'python3 is not installed',
      });
      await writeFile(join(folder, 'python3'), '#!/bin/sh\necho 3.7.3\necho /usr/bin/python3\n', {
        mode: 0o755,
      });
      expect(await new PythonLauncher(folder, 'uid1').detect(null)).toEqual({
        available: false,
        detail: 'Python 3.7.3 is too old; 3.8 or later is required',
      });
      await writeFile(join(folder, 'python3'), '#!/bin/sh\nexit 3\n', { mode: 0o755 });
      expect((await new PythonLauncher(folder, 'uid1').detect(null)).detail).toMatch(
        /^python3 does not run: /,
      );
      // The probe has the node's mark, so that it ends with the node's other processes.
      await writeFile(join(folder, 'python3'), '#!/bin/sh\necho "3.9.$TENDRIL_NODE"\n', {
        mode: 0o755,
      });
      expect(await new PythonLauncher(folder, 'uid1').detect(null)).toEqual({
        available: true,
        detail: 'Python 3.9.uid1',
      });
    } finally {
      await rm(folder, { recursive: true });
    }
  });
});
