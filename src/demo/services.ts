/** Deploys the examples through the public API, if this machine has their runtimes. */

import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type { ApiClient } from '../cli/api/api-client.ts';
import { readManifests } from '../cli/manifest/read-manifests.ts';
import { limits } from '../core/base/limits/limits.ts';
import { runtimesOf } from '../core/model/spec/runtime-names.ts';
import { type ServiceResource, serviceSchema } from '../core/model/spec/service.ts';
import type { InstanceView, ServiceView } from '../core/model/views/views.ts';
import { readBody, sendRequest } from '../io/http-client.ts';
import { EXAMPLES, EXAMPLES_DIRECTORY, RUNTIME_NEEDS } from './plan.ts';

const CHECK_MS = 20;
const HTTP_TIMEOUT_MS = 2_000;

export interface DemoDeployment {
  readonly names: readonly string[];
  /** The reason for each example that was not deployed. */
  readonly without: readonly string[];
}

/** `image` replaces the image of the container, which otherwise comes from its registry. */
export async function deploy(client: ApiClient, image: string | null): Promise<DemoDeployment> {
  const { items } = await client.nodes();
  const offered = new Set(
    items.flatMap(({ summary }) => summary?.groups.flatMap(({ runtimes }) => runtimes) ?? []),
  );
  const files = EXAMPLES.map((name) => join(EXAMPLES_DIRECTORY, name));
  const manifests = await readManifests(
    {
      cwd: EXAMPLES_DIRECTORY,
      env: {},
      home: '/',
      stdin: Readable.from([]),
      stderr: process.stderr,
    },
    files,
  );
  const resources = manifests
    .map(({ resource }) => serviceSchema.parse(resource))
    .map((one) =>
      image && one.spec.runtime === 'container' ? { ...one, spec: { ...one.spec, image } } : one,
    );
  const runnable = resources.filter(({ spec }) => offered.has(runtimesOf(spec)));
  if (runnable.length === 0)
    throw new Error('this machine cannot run any of the examples; see bin/tendril doctor');
  for (const { name, error } of await client.apply(runnable, { dryRun: false }))
    if (error) throw new Error(`${name} was refused: ${error.message}`);
  return {
    names: runnable.map(nameOf),
    without: resources.filter((resource) => !runnable.includes(resource)).map(explain),
  };
}

function nameOf({ metadata }: ServiceResource): string {
  return metadata.name;
}

function explain({ metadata, spec }: ServiceResource): string {
  const runtime = runtimesOf(spec);
  return `${metadata.name} is not deployed: this machine has no ${RUNTIME_NEEDS[runtime] ?? runtime}`;
}

/** Resolves when all instances run. Reports the service until then. */
export async function untilRunning(
  client: ApiClient,
  name: string,
  report: (service: ServiceView) => void,
  signal: AbortSignal,
): Promise<readonly InstanceView[]> {
  for (;;) {
    const service = await client.service(name);
    if (service.phase === 'RUNNING' && service.running === service.wanted)
      return (await client.instances(name)).filter(({ state }) => state === 'RUNNING');
    report(service);
    await delay(CHECK_MS, undefined, { signal });
  }
}

/** The answer of the instance over HTTP; null: there is none yet. */
export async function ask({ endpoints }: InstanceView): Promise<string | null> {
  const [endpoint] = endpoints;
  if (!endpoint) return null;
  try {
    const signal = AbortSignal.timeout(HTTP_TIMEOUT_MS);
    const response = await sendRequest({ to: new URL(urlOf(endpoint)), signal });
    const body = await readBody(response, limits.responseBodyBytes);
    return response.statusCode === 200 ? body.toString().trim() : null;
  } catch {
    return null;
  }
}

export function urlOf({
  address,
  port,
}: {
  readonly address: string;
  readonly port: number;
}): string {
  return `http://${address.includes(':') ? `[${address}]` : address}:${port}/`;
}

export async function untilAnswers(instance: InstanceView, signal: AbortSignal): Promise<string> {
  for (;;) {
    const answer = await ask(instance);
    if (answer !== null) return answer;
    await delay(CHECK_MS, undefined, { signal });
  }
}
