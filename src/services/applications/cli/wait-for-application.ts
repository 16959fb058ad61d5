/** Waits until all services of an application are ready. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Shell } from '../../../cli/shell.ts';
import { runningMessage, waitForServices, warningsAbout } from '../../../cli/wait-running.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ApplicationView } from '../core/view-schema.ts';
import { readApplication } from './application-client.ts';

/**
 * Resolves to the message to print, and throws like `waitForServices`. `knownFailure` is the number
 * of a version that had already failed before the command.
 */
export async function waitForApplication(
  client: ApiClient,
  shell: Shell,
  name: string,
  timeoutMs: number | undefined,
  knownFailure?: number,
): Promise<string> {
  const { services } = await readApplication(client, name);
  const names = services.map((service) => service.name);
  const removed = services.flatMap((service) => (service.isRemoved ? service.name : []));
  const read = async () => {
    const view = await readApplication(client, name);
    if (view.failedUpdate && view.failedUpdate.generation !== knownFailure)
      throw describeFailure(client, name, view.failedUpdate);
    return view;
  };
  await waitForServices(client, shell, names, timeoutMs, removed).catch(async (error: unknown) => {
    // The watch takes a failure from before its start for that of an earlier command.
    if (error instanceof CodedError && error.code !== 'update_failed') await read();
    throw error;
  });
  const view = await read();
  const members = view.services.filter(({ isRemoved }) => !isRemoved);
  for (const member of members) shell.stderr.write(await warningsAbout(client, member.name));
  const details: string[] = [];
  for (const { name, phase, skipped, wanted } of members)
    if (skipped || wanted === 0 || (phase !== 'RUNNING' && phase !== view.phase))
      details.push(`\n${await runningMessage(client, name)}`.replaceAll('\n', '\n  '));
  return `application/${name} ${describeOutcome(view)}${details.join('')}`;
}

function describeOutcome({ phase, services }: ApplicationView): string {
  if (phase === 'STOPPED') return 'stays stopped';
  if (phase === 'COMPLETED') return 'has completed';
  if (services.every(({ wanted }) => wanted === 0)) return 'has no instances';
  return services.some(({ skipped }) => skipped)
    ? 'is not up to date everywhere yet'
    : 'is running';
}

function describeFailure(
  { transport: { program } }: ApiClient,
  name: string,
  { generation, reason }: NonNullable<ApplicationView['failedUpdate']>,
): CodedError {
  const field = `application/${name}`;
  const details = [{ field, message: `version ${generation} failed: ${reason}` }];
  const hint = `See its versions: ${program} history ${field}`;
  return new HintedError('update_failed', field, details, hint);
}
