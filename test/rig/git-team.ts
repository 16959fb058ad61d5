/** A team that deploys from Git with the command line, as the user `deployer` in `team`. */
import { expect, vi } from 'vitest';
import { gitSourceKind } from '../../src/features/git/core/kind.ts';
import type { GitSourceView } from '../../src/features/git/core/schema.ts';
import { readApplication } from '../../src/services/applications/cli/application-client.ts';
import type { Deployment } from './deployment.ts';
import type { GitServer } from './git-server.ts';

export function teamManifest(kind: string, name: string, spec: object = {}): string {
  return JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
}

/** The files of an application whose service `web` runs the script, and then keeps running. */
export function applicationFiles(name: string, script: string, more: object = {}) {
  const web = {
    runtime: 'process',
    command: ['sh', '-c', `${script}; exec sleep 1000000`],
    resources: { cpu: 0.05, memory: '32Mi' },
    update: { provenAfter: '2s' },
    ...more,
  };
  return {
    'app.yaml': teamManifest('Application', name),
    'web.yaml': teamManifest('Service', 'web', web),
  };
}

export class GitTeam {
  /** The replica that gets the requests. */
  at = 'root';
  readonly #fleet: Deployment;
  readonly #server: GitServer;

  constructor(fleet: Deployment, server: GitServer) {
    this.#fleet = fleet;
    this.#server = server;
  }

  async create(): Promise<void> {
    await this.run('apply -f -', teamManifest('Namespace', 'team'));
    await this.run('user create deployer --role developer');
  }

  async run(line: string, input = '', expected = 0): Promise<string> {
    const words = ['--context', this.at, '-n', 'team', ...line.split(' ')];
    const { exitCode, stderr, stdout } = await this.#fleet.cliWithInput(input, ...words);
    expect(exitCode, `${line}: ${stdout}${stderr}`).toBe(expected);
    return expected === 0 ? stdout : stdout + stderr;
  }

  async encrypt(name: string, value: string): Promise<string> {
    return (await this.run(`secret encrypt ${name}`, `${value}\n`)).trim();
  }

  async declare(name: string, repository: string, more: object = {}, login: object = {}) {
    const spec = { repository, user: 'deployer', interval: '1h', ...more };
    await this.run('apply -f -', this.#server.sourceManifests(name, spec, login));
  }

  async source(name: string): Promise<GitSourceView> {
    return (await this.#fleet
      .api(this.at)
      .resource(gitSourceKind, `${name}.team`)) as GitSourceView;
  }

  application(name: string) {
    return readApplication(this.#fleet.api(this.at), `${name}.team`);
  }

  /** On a busy machine, a sync can take longer than its request waits. */
  async sync(name: string, expected: object): Promise<void> {
    const path = `/v1/gitsources/${name}.team/sync`;
    await this.#fleet.api(this.at).transport.json('POST', path, { body: {}, waitMs: 30_000 });
    await this.until(() => this.source(name), expected);
  }

  async untilWorked(name: string, version: number): Promise<void> {
    const read = async () => (await this.application(name)).versions.at(-1);
    await this.until(read, { version, outcome: 'worked' });
  }

  until(read: () => Promise<unknown>, expected: object): Promise<void> {
    const check = async () => expect(await read()).toMatchObject(expected);
    return vi.waitFor(check, { timeout: 150_000, interval: 200 });
  }
}
