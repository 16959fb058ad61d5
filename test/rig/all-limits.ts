/** The limits of the kernel and of every feature, with the source text that explains them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../src/core/base/limits/limits.ts';

const SRC = join(import.meta.dirname, '../../src');
const paths = readdirSync(SRC, { encoding: 'utf8', recursive: true })
  .filter((path) => /core\/(base\/limits\/.*|copies\/)?limits\.ts$/.test(path))
  .sort();

export const limitsSource = paths.map((path) => readFileSync(join(SRC, path), 'utf8')).join('');

export const allLimits: Record<string, number> = { ...limits };
for (const path of paths.filter((path) => path.startsWith('features/')))
  Object.assign(allLimits, ...Object.values<object>(await import(join(SRC, path))));
