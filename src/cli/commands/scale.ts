/** `tendril scale SERVICE REPLICAS` */

import type { Command } from 'commander';
import { CodedError, withoutTitle } from '../../core/model/errors.ts';
import { withClient } from '../connect.ts';
import { HintedError } from '../hinted-error.ts';
import { checkPrefix, expandMember } from '../kinds.ts';
import { resolveName } from '../names/resolve-names.ts';
import { addExamples, addWaitOptions, type WaitFlags } from '../options.ts';
import type { Shell } from '../shell.ts';

interface ScaleFlags extends WaitFlags {
  readonly replicas?: number;
}

function parseReplicas(text: string): number {
  if (/^\d{1,9}$/.test(text)) return Number(text);
  throw new CodedError(
    'invalid_request',
    `${JSON.stringify(text)} is not a number of instances; use a whole number, for example 3`,
  );
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('scale')
    .description(
      'Changes the number of instances of a service. 0 stops all instances and keeps the service.',
    )
    .argument('<service>', 'name of the service')
    .argument('[replicas]', 'number of instances', parseReplicas)
    .option('--replicas <n>', 'number of instances, as in kubectl', parseReplicas);
  addWaitOptions(command, 'all instances are running');
  addExamples(command, 'tendril scale web 3 --wait', 'tendril scale web 0').action(
    async (service: string, given: number | undefined, flags: ScaleFlags, called: Command) => {
      const replicas = given ?? flags.replicas;
      if (replicas === undefined) {
        // If the user wrote Docker's syntax, `web=3`, use its parts in the suggested command.
        const [name, number] = service.split('=');
        throw new CodedError(
          'invalid_request',
          `the number of instances is missing: tendril scale ${name} ${number || 3}`,
        );
      }
      await withClient(shell, called, async (client) => {
        checkPrefix(expandMember(service), ['service']);
        const name = await resolveName(client, 'service', service);
        const { effect } = await client.scale(name, replicas).catch((error: unknown) => {
          if (!(error instanceof CodedError) || error.code !== 'conflict') throw error;
          const { code, details, message } = error;
          const hint =
            replicas === 0 && !message.includes('the parent owns')
              ? `To stop its instances: ${client.transport.program} stop service ${name}`
              : `Check the current state: ${client.transport.program} describe service ${name}`;
          throw new HintedError(code, withoutTitle(code, message), details, hint);
        });
        shell.stdout.write(
          `service/${name} ${effect === 'unchanged' ? 'is already ' : ''}scaled to ${replicas}\n`,
        );
        if (!flags.wait) return;
        const { waitForServices } = await import('../wait-running.ts');
        await waitForServices(client, shell, [name], flags.timeout);
      });
    },
  );
}
