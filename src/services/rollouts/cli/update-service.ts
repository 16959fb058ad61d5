/**
 * Shared by `restart`, `rollback`, `rollout` and `start`, which all change the instances of a
 * service or an application.
 */

import type { Command } from 'commander';
import type { ApplyOutcome } from '../../../api/schemas.ts';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { unlessForbidden } from '../../../cli/api/unless-forbidden.ts';
import { announceSite, withClient } from '../../../cli/connect.ts';
import type { Reference } from '../../../cli/kinds.ts';
import type { NowFlag, UpdateWaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { printUndoOffers, readUndoOffers } from '../../../data/cli/undo-offers.ts';
import { readApplication } from '../../applications/cli/application-client.ts';
import { findTarget } from '../../applications/cli/find-target.ts';
import type { ApplicationView } from '../../applications/core/view-schema.ts';
import { steerRollout } from '../../waves/cli/rollout-client.ts';

/**
 * Sends a request that changes the version of the target in `words`, and reports the outcome.
 * `changed` is the text printed after `service/web` if the request had an effect,
 * or a function that describes either outcome.
 */
export async function updateService(
  { shell, command }: { readonly shell: Shell; readonly command: Command },
  words: readonly string[],
  flags: UpdateWaitFlags & NowFlag & { readonly isRollback?: true },
  changed:
    | string
    | ((client: ApiClient, target: Reference, effect: ApplyOutcome['effect']) => Promise<string>),
  send: (client: ApiClient, target: Reference) => Promise<ApplyOutcome>,
): Promise<void> {
  await withClient(shell, command, async (client) => {
    const target = await findTarget(client, words);
    const { kind, name } = target;
    const before = kind === 'application' ? await readApplication(client, name) : null;
    announceSite(shell, client.transport);
    const owner = flags.isRollback
      ? (before ?? (await unlessForbidden(client.service(name), null)))
      : null;
    const earlier = owner && (await readUndoOffers(client, owner));
    const sent = await send(client, target);
    const hurried = (flags.now && (await expedite(client, target))) || sent;
    const { effect } = sent.effect === 'unchanged' ? hurried : sent;
    const offerUndo = async (isSettled = false) => {
      if (owner && effect !== 'unchanged')
        await printUndoOffers(client, shell, owner, earlier, isSettled);
    };
    const fixed = effect === 'unchanged' ? effect : changed;
    const message = typeof changed === 'string' ? fixed : await changed(client, target, effect);
    shell.stdout.write(`${kind}/${name} ${message}\n`);
    try {
      if (flags.wait)
        shell.stdout.write(`${await waitForTarget(client, shell, name, before, flags)}\n`);
    } catch (error) {
      // The earlier version may be failing because it cannot read the newer data.
      if (error instanceof CodedError && ['timed_out', 'service_failed'].includes(error.code))
        await offerUndo();
      throw error;
    }
    await offerUndo(flags.wait);
    if (flags.wait && !flags.allowSkipped)
      await (await import('../../../cli/require-all-sites.ts')).requireAllSites(client, [target]);
  });
}

/** Null at a site, whose own restart of its parent's service has no rollout and never waits. */
async function expedite(client: ApiClient, target: Reference): Promise<ApplyOutcome | null> {
  try {
    return await steerRollout(client, target, 'expedite');
  } catch (error) {
    if (error instanceof CodedError && error.code === 'not_found') return null;
    throw error;
  }
}

/** Resolves to the message to print. `before` is null for a service. */
async function waitForTarget(
  client: ApiClient,
  shell: Shell,
  name: string,
  before: ApplicationView | null,
  { timeout }: UpdateWaitFlags,
): Promise<string> {
  if (before) {
    const { waitForApplication } = await import('../../applications/cli/wait-for-application.ts');
    return waitForApplication(client, shell, name, timeout, before.failedUpdate?.generation);
  }
  const { runningMessage, waitForServices } = await import('../../../cli/wait-running.ts');
  // At a site, a watch lists a service of the parent under its key.
  const { name: key } = await client.service(name);
  await waitForServices(client, shell, [key], timeout);
  return runningMessage(client, name);
}
