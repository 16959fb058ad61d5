/** Formats the results of a benchmark as JSON, as a table, and as a page with all saved results. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, release, totalmem } from 'node:os';
import { join } from 'node:path';
import type { Figure } from './bench.ts';
import { REPOSITORY } from './repository.ts';

export interface BenchReport {
  readonly bench: string;
  /** Ends with `+` if files differ from the commit. */
  readonly commit: string;
  readonly machine: string;
  readonly date: string;
  /**
   * Load average of one minute before the start. It shows how busy other programs kept the machine.
   */
  readonly loadBefore: number;
  readonly figures: readonly Figure[];
  /** Plots in the same folder. */
  readonly plots?: readonly SavedPlot[];
}

export interface SavedPlot {
  readonly file: string;
  readonly title: string;
}

const RESULTS = join(REPOSITORY, 'bench/results');
/** For plots of runs without `--record`. */
const UNSAVED_PLOTS = join(REPOSITORY, 'dist/plots');

/** Returns the path of the file. */
export function writePlot(file: string, svg: string, isRecorded: boolean): string {
  const folder = isRecorded ? RESULTS : UNSAVED_PLOTS;
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, file), svg);
  return join(folder, file);
}

export function startReport(bench: string): Omit<BenchReport, 'figures' | 'plots'> {
  return {
    bench,
    commit: describeCommit(),
    machine: describeMachine(),
    date: new Date().toISOString().slice(0, 16).replace('T', ' '),
    loadBefore: Number((loadavg()[0] ?? 0).toFixed(2)),
  };
}

export function formatTable(report: BenchReport): string {
  const rows = [
    ['', 'value', 'goal', 'met', 'spread', 'runs', 'comparison'],
    ...report.figures.map((each) => [
      each.name,
      `${each.value} ${each.unit}`,
      each.goal,
      formatMet(each),
      formatSpread(each),
      String(each.runs),
      each.comparison,
    ]),
  ];
  const widths = (rows[0] ?? []).map((_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0)),
  );
  const lines = rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
  const header = `${report.bench} at ${report.commit}, ${report.date} UTC\n${report.machine}; load before ${report.loadBefore}\n`;
  return `${header}\n${lines.join('\n')}\n`;
}

export function saveReport(report: BenchReport): void {
  mkdirSync(RESULTS, { recursive: true });
  writeFileSync(join(RESULTS, `${report.bench}.json`), `${JSON.stringify(report, null, 2)}\n`);
}

/** Null if the benchmark has not been recorded. */
export function readReport(bench: string): BenchReport | null {
  const path = join(RESULTS, `${bench}.json`);
  return existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as BenchReport) : null;
}

/** The report of each benchmark, or null if it has not been recorded. */
export type BenchReports = ReadonlyMap<string, BenchReport | null>;

export function formatResultsPage(reports: BenchReports): string {
  const sections = [...reports].map(([bench, report]) => {
    if (report === null) return `## ${bench}\n\nNot recorded yet.\n`;
    return [
      `## ${report.bench}`,
      '',
      `Commit ${report.commit}, ${report.date} UTC, load before ${report.loadBefore}. ${report.machine}.`,
      '',
      '| figure | value | goal | met | spread | runs | comparison |',
      '|---|---|---|---|---|---|---|',
      ...report.figures.map(
        (each) =>
          `| ${each.name} | ${each.value} ${each.unit} | ${each.goal} | ${formatMet(each)} | ${formatSpread(each)} | ${each.runs} | ${each.comparison} |`,
      ),
      '',
      ...(report.plots ?? []).flatMap(({ file, title }) => [`![${title}](${file})`, '']),
    ].join('\n');
  });
  return `# Results\n\nWritten by \`npm run bench -- NAME --record\`: do not edit. [Benchmarks](../../docs/explanations/benchmarks.md) describes how the figures are measured.\n\n${sections.join('\n')}`;
}

function formatMet({ met }: Figure): string {
  return met === null ? '' : met ? 'yes' : 'NO';
}

function formatSpread({ runs, spread, isMean }: Figure): string {
  return runs === 1 ? '' : `${spread[0]} to ${spread[1]}${isMean ? ' (95 %)' : ''}`;
}

function describeCommit(): string {
  try {
    const git = (...args: string[]) =>
      execFileSync('git', args, { cwd: REPOSITORY, encoding: 'utf8', stdio: 'pipe' }).trim();
    const changed =
      git(
        'status',
        '--porcelain',
        '--untracked-files=no',
        '--',
        'src',
        'bench',
        // Earlier benchmarks of the same series have written there.
        ':!bench/results',
        'bin',
        'package-lock.json',
      ) !== '';
    return `${git('rev-parse', '--short=10', 'HEAD')}${changed ? '+' : ''}`;
  } catch {
    return 'unknown';
  }
}

function describeMachine(): string {
  const cores = cpus();
  const model = (cores[0]?.model ?? process.arch).replace(/\s+/g, ' ').trim();
  const memoryGb = Math.round(totalmem() / 2 ** 30);
  return `${cores.length} cores ${model}, ${memoryGb} GiB, Linux ${release()}, Node ${process.version}`;
}
