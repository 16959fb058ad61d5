/**
 * Fills the recorded figures into the README and the docs (ADR 0004). A figure is a link to its
 * benchmark on the results page, with the figure's name as the title. A table stands between the
 * lines `[//]: # (bench NAME)` and `[//]: # (end)`, which Markdown does not render.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Figure } from './bench.ts';
import { benches } from './benches.ts';
import { type BenchReports, formatResultsPage, readReport } from './report.ts';
import { REPOSITORY } from './repository.ts';

const FIGURE = /\[[^[\]]*\](\([./]*bench\/results\/README\.md#([\w-]+) "([^"]+)"\))/g;
const TABLE = /^(\[\/\/\]: # \(bench ([\w-]+)\))$.*?^(\[\/\/\]: # \(end\))$/gms;
const UNRECORDED = 'not recorded yet';
/** Decision records keep the figures of their time. */
const SKIPPED_FOLDER = /^(adr$|node_modules$|\.)/;

const TABLES: Readonly<Record<string, (reports: BenchReports) => string>> = {
  peers: formatPeers,
  'missed-goals': formatMissedGoals,
  'root-growth': formatRootGrowth,
};

export function writePages(): void {
  for (const [path, text] of renderPages()) writeFileSync(path, text);
}

/** The text that each page with figures should have, by its path. */
export function renderPages(): ReadonlyMap<string, string> {
  const reports = new Map(benches.map(({ name }) => [name, readReport(name)]));
  const pages = new Map([
    [join(REPOSITORY, 'bench/results/README.md'), formatResultsPage(reports)],
  ]);
  for (const path of [join(REPOSITORY, 'README.md'), ...listPages(join(REPOSITORY, 'docs'))]) {
    const text = readFileSync(path, 'utf8');
    if (text.match(FIGURE) || text.match(TABLE)) pages.set(path, fillPage(path, text, reports));
  }
  return pages;
}

function listPages(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED_FOLDER.test(entry.name) ? [] : listPages(path);
    return path.endsWith('.md') ? [path] : [];
  });
}

export function fillPage(path: string, text: string, reports: BenchReports): string {
  const fail = (cause: string): never => {
    throw new Error(`${cause}, which ${path} cites; correct the name on that page`);
  };
  return text
    .replace(TABLE, (_, begin: string, name: string, end: string) => {
      const format = TABLES[name] ?? fail(`there is no table ${name}`);
      return `${begin}\n\n${format(reports)}\n\n${end}`;
    })
    .replace(FIGURE, (_, target: string, bench: string, name: string) => {
      const report = reports.get(bench);
      if (report === null) return `[${UNRECORDED}]${target}`;
      const found = report?.figures.find((one) => one.name === name);
      return `[${formatValue(found ?? fail(`${bench} has no figure "${name}"`))}]${target}`;
    });
}

function formatValue({ unit, value }: Figure): string {
  const number = value.toLocaleString('en', { maximumFractionDigits: 10 });
  return `${number} ${unit === '1/s' ? 'per second' : unit}`.trimEnd();
}

function formatRows(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => '---'), ...rows]
    .map((row) => `| ${row.join(' | ')} |`)
    .join('\n');
}

function formatPeers(reports: BenchReports): string {
  const report = reports.get('peers');
  if (!report) return UNRECORDED;
  const cells = report.figures.map((one) => {
    const [work = '', system = ''] = one.name.split(': ');
    return { work, system, version: one.comparison, text: formatValue(one) };
  });
  const works = [...new Set(cells.map(({ work }) => work))];
  const versions = new Map(cells.map(({ system, version }) => [system, version]));
  const textOf = (work: string, system: string) =>
    cells.find((cell) => cell.work === work && cell.system === system)?.text ?? '';
  const systems = [...versions.keys()];
  const rows = works.map((work) => [work, ...systems.map((system) => textOf(work, system))]);
  const table = formatRows(['', ...systems], [['version', ...versions.values()], ...rows]);
  return `${table}\n\nMeasured on ${report.date} UTC, at commit ${report.commit}: ${report.machine}.`;
}

function formatMissedGoals(reports: BenchReports): string {
  const goals = [...reports].flatMap(([bench, report]) =>
    (report?.figures ?? []).filter(({ met }) => met !== null).map((one) => ({ ...one, bench })),
  );
  const rows = goals
    .filter(({ met }) => !met)
    .map((one) => [`\`${one.bench}\``, one.name, formatValue(one), one.goal]);
  const table = formatRows(['benchmark', 'figure', 'value', 'goal'], rows);
  return `The recorded results miss ${rows.length} of their ${goals.length} goals:\n\n${table}`;
}

function formatRootGrowth(reports: BenchReports): string {
  const suffix = ' of a root: exponent of growth';
  const rows = (reports.get('scale')?.figures ?? [])
    .filter(({ name }) => name.endsWith(suffix))
    .map((one) => [one.name.replace(suffix, ''), one.comparison, formatValue(one)]);
  return formatRows(['the root', 'from the smallest tree to the largest', 'growth exponent'], rows);
}
