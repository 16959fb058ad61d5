/** Two teams on one deployment, each with its own namespace and a token for it. */

import { expect } from 'vitest';
import type { ApiClient } from '../../src/cli/api/api-client.ts';
import { ApiTransport } from '../../src/cli/api/transport.ts';
import { must } from '../../src/core/base/assert.ts';
import type { CliRun, Deployment } from './deployment.ts';
import { FullClient } from './full-client.ts';

/** Includes the time in which a cluster reports to the root. */
const WAIT_MS = 30_000;

const SERVER = `
import os, socket
listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
while True:
  user, _ = listener.accept()
  user.sendall(os.environ['PASSWORD'].encode()); user.close()
`;
const CLIENT = `
import socket, sys, time
while True:
  try:
    with socket.create_connection((sys.argv[1], 80), 5) as server: answer = server.recv(100).decode()
  except OSError: answer = ''
  print(answer or 'refused', flush=True)
  time.sleep(0.2)
`;

import { applyResponseSchema } from '../../src/api/schemas.ts';
import { namespaceKind } from '../../src/core/kinds/namespace/kind.ts';
import { secretKind } from '../../src/core/kinds/secret/kind.ts';

const resources = { cpu: 0.1, memory: '32Mi' };

export class Team {
  readonly namespace: string;
  readonly api: FullClient;
  readonly #site: Deployment;
  readonly #flags: readonly string[];

  private constructor(site: Deployment, namespace: string, api: FullClient, flags: string[]) {
    this.#site = site;
    this.namespace = namespace;
    this.api = api;
    this.#flags = flags;
  }

  static async create(site: Deployment, namespace: string): Promise<Team> {
    await applyAt(site.api('root'), 'Namespace', { name: namespace }, {});
    const { stderr, stdout } = await site.cli(
      ...['--context', 'root', 'user', 'create', `${namespace}-team`],
      ...['--role', 'developer', '--namespace', namespace],
    );
    expect(stdout, stderr).toMatch(/^tdl1\./);
    const token = stdout.trim();
    const target = { ...(await site.target('root')), token };
    const api = new FullClient(new ApiTransport(target, new AbortController().signal));
    return new Team(site, namespace, api, ['--context', 'root', '--token', token, '-n', namespace]);
  }

  cli(...words: string[]): Promise<CliRun> {
    return this.#site.cli(...this.#flags, ...words);
  }

  apply(kind: string, name: string, spec: object): Promise<string> {
    return applyAt(this.api, kind, { name, namespace: this.namespace }, spec);
  }

  /** A server that answers with the password of the team. */
  applyDb(node: string, sharedWith?: readonly string[]): Promise<string> {
    return this.apply('Service', 'db', {
      runtime: 'python',
      script: SERVER,
      secrets: [{ name: 'db' }],
      sharedWith,
      resources,
      ports: [{ reach: 'services' }],
      placement: { node },
    });
  }

  /** A client that prints each answer of `service`, which it finds by its host name. */
  applyClient(name: string, service: string, node: string): Promise<string> {
    return this.apply('Service', name, {
      runtime: 'python',
      script: CLIENT,
      args: [service],
      resources,
      uses: [{ service }],
      placement: { node },
    });
  }

  /** Waits until the last line of each instance of the service is this one. */
  async prints(name: string, line: string, count = 1): Promise<void> {
    const service = `${name}.${this.namespace}`;
    const instances = await this.#site.running('root', service, count, WAIT_MS);
    for (const { id } of instances)
      await this.#site.until(
        `${id} prints ${line}`,
        async () => (await this.#site.output('root', id)).endsWith(`${line}\n`),
        WAIT_MS,
      );
  }
}

/** Resolves to the effect, or to the message of the refusal. */
export async function applyAt(
  api: ApiClient,
  kind: string,
  metadata: object,
  spec: object,
): Promise<string> {
  const body = { resources: [{ apiVersion: 'tendril/v1', kind, metadata, spec }] };
  const answer = await api.transport.json('POST', '/v1/apply', { body });
  const { effect, error } = must(applyResponseSchema.parse(answer).items[0], 'a result');
  return error?.message ?? effect;
}

/** Both teams declare the same names. `nodes`: where these services run. */
export async function shareNodes(
  teams: readonly Team[],
  nodes: { readonly db: string; readonly web: string },
): Promise<void> {
  for (const team of teams) {
    await team.apply('Secret', 'db', { data: { PASSWORD: `of-${team.namespace}` } });
    expect(await team.applyDb(nodes.db)).toBe('created');
    expect(await team.applyClient('web', 'db', nodes.web)).toBe('created');
  }
  for (const team of teams) await team.prints('web', `of-${team.namespace}`);
}

/** No list and no request of `team` reveals something of `other`. */
export async function expectHidden(team: Team, other: Team): Promise<void> {
  const { api } = team;
  const seen = await Promise.all([
    ...[api.services(), api.instances(), api.volumes(), api.events()],
    ...[api.runs.list(), api.resources(secretKind), api.resources(namespaceKind)],
  ]);
  expect(JSON.stringify(seen)).toContain(team.namespace);
  expect(JSON.stringify(seen)).not.toContain(other.namespace);
  const { id } = must((await other.api.instances())[0], 'an instance');
  for (const ask of [
    () => api.service(`db.${other.namespace}`),
    () => api.deleteService(`db.${other.namespace}`),
    () => api.logs(id, { follow: false }).next(),
  ])
    await expect(ask()).rejects.toMatchObject({
      code: expect.stringMatching(/forbidden|not_found/),
    });
}
