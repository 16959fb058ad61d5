/**
 * A service that answers HTTP, and a client that keeps asking it: any copy that answers will do.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import type { Deployment, ProcessSpec } from './deployment.ts';

/** As text, not as a path: the user of an instance may not be able to read this checkout. */
const PROGRAM = readFileSync(join(import.meta.dirname, 'web-server.mjs'), 'utf8');

export const WEB_SPEC = {
  command: [process.execPath, '--input-type=module', '--eval', PROGRAM],
  ports: [{}],
  resources: { cpu: 0.1, memory: '128Mi' },
} satisfies ProcessSpec;

export interface WebResponse {
  readonly instance: string;
  readonly version: string;
}

/** null when it does not answer. */
export function askWeb({
  endpoints,
}: Pick<InstanceView, 'endpoints'>): Promise<WebResponse | null> {
  const [endpoint] = endpoints;
  if (!endpoint) return Promise.resolve(null);
  return new Promise((resolve) => {
    const { address: host, port } = endpoint;
    const asking = request({ host, port, agent: false, timeout: 2_000 }, (response) => {
      let text = '';
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk;
      });
      response
        .on('end', () => resolve(JSON.parse(text) as WebResponse))
        .on('error', () => resolve(null));
    });
    asking.on('timeout', () => asking.destroy()).on('error', () => resolve(null));
    asking.end();
  });
}

/**
 * Sends requests from the first answer until `stop`, and records every answer and every failure.
 */
export class WebUser {
  readonly answers: WebResponse[] = [];
  readonly gaps: string[] = [];
  readonly #deployment: Deployment;
  readonly #orchestrator: string;
  readonly #service: string;
  #known: readonly InstanceView[] = [];
  #running: Promise<void> | null = null;
  #stopped = false;

  constructor(deployment: Deployment, orchestrator: string, service: string) {
    this.#deployment = deployment;
    this.#orchestrator = orchestrator;
    this.#service = service;
  }

  async start(): Promise<void> {
    await this.#deployment.until(`${this.#service} answers`, () => this.#askFresh(), 10_000);
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const answer = (await this.#askKnown()) ?? (await this.#askFresh());
      if (answer) this.answers.push(answer);
      else this.gaps.push(this.#known.map(({ id, state }) => `${id} ${state}`).join(', '));
      await delay(5);
    }
  }

  /** At its last known address. */
  async #askKnown(): Promise<WebResponse | null> {
    for (const instance of this.#known) {
      const answer = await askWeb(instance);
      if (answer) return answer;
    }
    return null;
  }

  async #askFresh(): Promise<WebResponse | null> {
    this.#known = await this.#deployment.api(this.#orchestrator).instances(this.#service);
    return this.#askKnown();
  }
}
