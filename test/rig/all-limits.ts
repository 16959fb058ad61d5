/** The limits of the kernel and of every feature, with the source text that explains them. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { limits } from '../../src/core/base/limits/limits.ts';

const SRC = join(import.meta.dirname, '../../src');
const paths = readdirSync(SRC, { encoding: 'utf8', recursive: true })
  .filter((path) => /core\/(base\/limits\/.*|copies\/|model\/sites\/)?limits\.ts$/.test(path))
  .sort();

export const limitsSource = paths.map((path) => readFileSync(join(SRC, path), 'utf8')).join('');

export const allLimits: Record<string, number> = { ...limits };
for (const path of paths.filter((path) => path.startsWith('features/')))
  Object.assign(allLimits, ...Object.values<object>(await import(join(SRC, path))));
// These limits have short names, such as `values`, that only make sense with their group's name.
for (const path of paths.filter((path) => /^(releases|services|core\/model)\//.test(path)))
  for (const [group, values] of Object.entries<object>(await import(join(SRC, path))))
    for (const [name, value] of Object.entries(values)) allLimits[`${group}.${name}`] = value;
