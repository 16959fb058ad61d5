/** Debian's Python as a container image, with only the modules that the caller names. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { buildImage, type CachedImage } from './debian-image.ts';

const PYTHON = '/usr/bin/python3';

export async function buildPythonImage(modules: readonly string[]): Promise<CachedImage> {
  const script = `import site, sys, ${modules.join(', ')}
print(*sorted({getattr(one, '__file__', None) or '' for one in sys.modules.values()}))`;
  const { stdout } = await promisify(execFile)(PYTHON, ['-IS', '-c', script]);
  const files = stdout.split(/\s/).filter((path) => path.startsWith('/'));
  return buildImage({
    name: 'localhost/python:test',
    programs: [PYTHON, ...files.filter((path) => path.endsWith('.so'))],
    copies: files.filter((path) => !path.endsWith('.so')),
    files: {},
    user: { name: 'python', id: 1000, owns: ['/home/python'] },
    config: { Env: ['PATH=/usr/bin:/bin'], Cmd: [PYTHON] },
  });
}
