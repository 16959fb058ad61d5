/** The table in README.md, made from the recorded figures of `peers`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { assert } from '../../src/core/base/assert.ts';
import { type BenchReport, readReport } from '../report.ts';
import { REPOSITORY } from '../repository.ts';

const SECTION = /(<!-- bench peers: begin -->\n).*?(<!-- bench peers: end -->)/s;

export function writeComparison(): void {
  const path = join(REPOSITORY, 'README.md');
  writeFileSync(path, withComparison(readFileSync(path, 'utf8'), readReport('peers')));
}

export function withComparison(readme: string, report: BenchReport | null): string {
  assert(SECTION.test(readme), 'README.md has the marks for the table of bench peers');
  const text = report === null ? 'No figures are recorded yet.' : formatComparison(report);
  return readme.replace(SECTION, (_, begin, end) => `${begin}${text}\n${end}`);
}

function formatComparison({ figures, date, machine, commit }: BenchReport): string {
  const cells = figures.map(({ name, value, unit, comparison }) => {
    const [work = '', system = ''] = name.split(': ');
    return { work, system, version: comparison, text: `${value} ${unit}` };
  });
  const versions = new Map(cells.map(({ system, version }) => [system, version]));
  const systems = [...versions.keys()];
  const textOf = (work: string, system: string) =>
    cells.find((cell) => cell.work === work && cell.system === system)?.text ?? '';
  const rows = [
    ['', ...systems],
    ['---', ...systems.map(() => '---')],
    ['version', ...versions.values()],
    ...[...new Set(cells.map(({ work }) => work))].map((work) => [
      work,
      ...systems.map((system) => textOf(work, system)),
    ]),
  ];
  const table = rows.map((row) => `| ${row.join(' | ')} |`).join('\n');
  return `${table}\n\nMeasured on ${date} UTC, at commit ${commit}: ${machine}.`;
}
