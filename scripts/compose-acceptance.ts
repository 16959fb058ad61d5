/**
 * Reports how many Compose files the converter accepts, and why it refuses the others:
 *
 *   npm run compose-acceptance -- [--verbose] FOLDER...
 *
 * It needs no node and no engine, and changes no file. Each file is converted on its own, with all
 * profiles. Published files often expect their user to supply variables and env files, so an unset
 * variable gets a placeholder, and a missing file counts as empty. Files that Docker Compose would
 * refuse count as refused too; remove them first to measure valid files only.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { basename, dirname, join, posix, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { DiskTree } from '../src/cli/manifest/disk-tree.ts';
import type { FileTree } from '../src/core/model/file-tree.ts';
import { convertCompose } from '../src/features/compose/core/convert.ts';
import type { ComposeFinding } from '../src/features/compose/core/field.ts';

const COMPOSE_FILE = /^(docker-)?(compose|stack)([.-].*)?\.ya?ml$/;
/** Each attempt supplies what the previous one has reported as missing. */
const ATTEMPTS = 4;

function placeholderFor(name: string, index: number): string {
  if (/PORTS?\d*(_|$)/i.test(name)) return String(30_000 + index);
  if (/(DIR|PATH|LOCATION|FOLDER|ROOT|HOME)$/i.test(name)) return `/srv/${name.toLowerCase()}`;
  if (/(^|_)IP(V4)?$/i.test(name)) return `10.21.21.${index + 2}`;
  return /[UG]ID$/i.test(name) ? '1000' : 'value';
}

function convertFile(path: string) {
  const disk = new DiskTree(dirname(path));
  const empty = new Set<string>();
  const tree: FileTree = {
    factsOf: (file) =>
      empty.has(file) ? { type: 'file', mode: 0o644, bytes: 0 } : disk.factsOf(file),
    readText: (file, isLenient) => (empty.has(file) ? '' : disk.readText(file, isLenient)),
  };
  const shell: Record<string, string> = { HOME: '/home/user' };
  const files = [{ path: basename(path), text: readFileSync(path, 'utf8') }];
  const input = { tree, files, variables: { shell }, profiles: ['*'], folderName: 'project' };
  for (let attempt = 1; ; attempt += 1) {
    const outcome = convertCompose(input);
    const supplied = Object.keys(shell).length + empty.size;
    const findings = outcome.ok ? outcome.value.notes : outcome.error;
    const text = outcome.ok ? '' : (files[0]?.text ?? '');
    const dotEnv = disk.readText('.env') ?? '';
    // Notes are not returned along with errors, so look for variables without a default, too.
    const names = [
      ...[...text.matchAll(/(?<!\$)\$(?:\{(\w+)\}|([A-Za-z_]\w*))/g)].map(([, a, b]) => a ?? b),
      ...findings.map(({ message }) => /the variable (\w+)/.exec(message)?.[1]),
    ];
    for (const name of names)
      if (name !== undefined && !new RegExp(`^${name}=\\S`, 'm').test(dotEnv))
        shell[name] ??= placeholderFor(name, Object.keys(shell).length);
    for (const { message } of outcome.ok ? [] : findings)
      if (message.endsWith(' does not exist'))
        empty.add(posix.normalize(message.split(' ')[0] ?? ''));
    if (attempt === ATTEMPTS || supplied === Object.keys(shell).length + empty.size) return outcome;
  }
}

/** The field and the message, without the names and values of one particular file. */
function reasonOf({ field, message }: ComposeFinding): string {
  const general = field.replace(/^(\w+)(\.[\w-]+|\[".*?"\])/, '$1.*').replace(/\[.*?\]/g, '');
  const section = general.replace(/\.(environment|labels|networks|depends_on)\..*/, '.$1');
  return `${section}: ${message.replace(/"[^"]*"|\S*[/\d]\S*/g, '_').slice(0, 70)}`;
}

function printCounts(title: string, reasons: readonly string[]): void {
  const counts = new Map<string, number>();
  for (const reason of reasons) counts.set(reason, (counts.get(reason) ?? 0) + 1);
  console.log(`\nfiles  ${title}`);
  for (const [reason, count] of [...counts].sort((a, b) => b[1] - a[1]))
    console.log(`${String(count).padStart(5)}  ${reason}`);
}

function formatRate(outcomes: readonly ReturnType<typeof convertFile>[]): string {
  const accepted = outcomes.flatMap((outcome) => (outcome.ok ? outcome.value : []));
  const builds = accepted.filter(({ builds }) => builds.some(({ isNamed }) => !isNamed)).length;
  const seeds = accepted.filter(({ seeds }) => seeds.length > 0).length;
  const percent = ((100 * accepted.length) / Math.max(outcomes.length, 1)).toFixed(1);
  return `${accepted.length} of ${outcomes.length} (${percent} %); ${builds} need a build, ${seeds} have a volume to seed`;
}

const { positionals: folders, values } = parseArgs({
  allowPositionals: true,
  options: { verbose: { type: 'boolean' } },
});
if (folders.length === 0) {
  console.error('usage: npm run compose-acceptance -- [--verbose] FOLDER...');
  process.exit(2);
}
const all = folders.flatMap((folder) => {
  const root = resolve(process.env.INIT_CWD ?? '.', folder);
  const paths = readdirSync(root, { encoding: 'utf8', recursive: true })
    .filter((path) => COMPOSE_FILE.test(basename(path)))
    .sort();
  const outcomes = paths.map((path) => {
    const outcome = convertFile(join(root, path));
    for (const { field, file, line, message } of values.verbose && !outcome.ok ? outcome.error : [])
      console.log(`${join(folder, dirname(path), file)}:${line}: ${field}: ${message}`);
    return outcome;
  });
  console.log(`${folder}: ${formatRate(outcomes)}`);
  return outcomes;
});
const distinct = (findings: readonly ComposeFinding[]) => [...new Set(findings.map(reasonOf))];
printCounts(
  'note',
  all.flatMap((outcome) => (outcome.ok ? distinct(outcome.value.notes) : [])),
);
printCounts(
  'reason for refusal',
  all.flatMap((outcome) => (outcome.ok ? [] : distinct(outcome.error))),
);
console.log(`\ntotal: ${formatRate(all)}`);
