/** `tendril topology promote | revert | check` */

import type { Command } from 'commander';
import { withClient } from '../../../cli/connect.ts';
import { fullNameIn } from '../../../cli/namespaces.ts';
import { addExamples, addWaitOptions, type WaitFlags } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { MicroCloudClient } from './micro-cloud-client.ts';

const VERBS = {
  promote:
    'Promotes the canaries: replaces the old clusters with the clusters of the new topology.',
  revert: 'Dissolves the canary clusters and keeps the old topology.',
} as const;

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('topology')
    .description(
      'Promotes or reverts a topology change that uses the `canary` strategy, or checks how clusters were formed.',
    );
  for (const verb of ['promote', 'revert'] as const) {
    const command = group
      .command(verb)
      .description(VERBS[verb])
      .argument('<topology>', 'name of the topology');
    addWaitOptions(command, 'its clusters are ready');
    addExamples(command, `tendril topology ${verb} milan --wait`).action(
      async (written: string, flags: WaitFlags, called: Command) => {
        await withClient(shell, called, async (client) => {
          const name = fullNameIn(client, 'topology', written);
          await new MicroCloudClient(client.transport).decide(name, verb);
          if (flags.wait) {
            const { waitForTopologies } = await import('./wait-topologies.ts');
            const options = { timeoutMs: flags.timeout, until: 'running' } as const;
            await waitForTopologies(client, shell, [name], options);
          }
          shell.stdout.write(`topology/${name} ${flags.wait ? 'is ready' : `${verb}s`}\n`);
        });
      },
    );
  }
  const check = group
    .command('check')
    .description(
      'Checks the messages in the logs of a home and its free nodes against the formation protocol. ' +
        'The nodes must run with --log-level debug and --log-format json. ' +
        'The exit code is 1 if a message breaks the protocol.',
    )
    .argument('<files...>', 'the log of each node');
  addExamples(check, 'tendril topology check logs/*.json').action(async (files: string[]) =>
    (await import('./check-logs.ts')).checkLogs(shell, files),
  );
}
