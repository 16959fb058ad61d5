/** A root, the region `eu` and the one-box site `shop`, with an Exporter and its collector. */
import { expect } from 'vitest';
import { type Deployment, type DeploymentOptions, startDeployment } from './deployment.ts';
import { OtlpCollector } from './otlp-collector.ts';
import { applyAt, Team } from './two-teams.ts';

export const WAIT_MS = 30_000;
export const API_KEY = 'key-of-the-collector';

export class TracedTree {
  readonly site: Deployment;
  readonly collector: OtlpCollector;
  readonly team: Team;

  private constructor(site: Deployment, collector: OtlpCollector, team: Team) {
    this.site = site;
    this.collector = collector;
    this.team = team;
  }

  static async open(options: DeploymentOptions = {}): Promise<TracedTree> {
    const site = await startDeployment(options);
    await site.addOrchestrator('eu', 'root', false);
    await site.addOrchestrator('shop', 'eu', true);
    const team = await Team.create(site, 'retail');
    const tree = new TracedTree(site, await OtlpCollector.open(), team);
    await tree.applyExporter({});
    await tree.untilDescribed('root', /^ +eu\/shop +events/m);
    return tree;
  }

  applyExporter(spec: object): Promise<string> {
    const { endpoint } = this.collector;
    const all = { endpoint, headers: { 'x-key': API_KEY }, interval: '1s', ...spec };
    return applyAt(this.site.api('root'), 'Exporter', { name: 'default' }, all);
  }

  async untilDescribed(at: string, pattern: RegExp): Promise<void> {
    const describe = async () => {
      const run = await this.site.cli('--context', at, 'describe', 'exporter', 'default');
      expect(run.stdout + run.stderr).toMatch(pattern);
      return true;
    };
    await this.site.until(`describe shows ${pattern}`, describe, WAIT_MS);
  }

  /** Runs a command of the team, and returns the id of its trace. */
  async traced(...words: string[]): Promise<string> {
    const { exitCode, stderr } = await this.team.cli('--trace', ...words);
    expect(exitCode, stderr).toBe(0);
    return /^trace: (\w+)$/m.exec(stderr)?.[1] ?? '';
  }

  /** Waits until the collector has a span from the shop and its ancestors, and lists them. */
  exportedPath(trace: string, name: RegExp): Promise<string[]> {
    const find = () => {
      const spans = this.collector.spans.filter(({ traceId }) => traceId === trace);
      const atShop = spans.filter(({ resource }) => resource['tendril.site'] === 'eu/shop');
      const path = [];
      for (let span = atShop.find((one) => name.test(one.name ?? '')); span;) {
        const { parentSpanId, resource } = span;
        path.unshift(`${resource['tendril.site'] ?? 'root'}: ${span.name}`);
        if (parentSpanId === '') return path;
        span = spans.find(({ spanId }) => spanId === parentSpanId);
      }
      return null;
    };
    return this.site.until(`the collector has ${name}`, find, WAIT_MS);
  }

  linesOf(service: string): string[] {
    return this.collector.logs.flatMap(({ body, resource }) =>
      resource['service.name'] === service ? (body?.stringValue ?? '') : [],
    );
  }

  async close(): Promise<void> {
    await this.collector.close();
    await this.site.close();
  }
}
