/** `tendril start SERVICE` */
import type { Command } from 'commander';
import { addExamples, addWaitOptions, type WaitFlags } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { updateService } from './update-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('start')
    .description(
      'Starts a stopped service. With --site, only that site starts. ' +
        'A site that was stopped with --site stays stopped until you start it with --site. ' +
        'To deploy a service, use `tendril apply`; to start a node, `tendril up`.',
    )
    .argument('<service>', 'name of the service');
  addWaitOptions(command, 'the instances are ready');
  addExamples(command, 'tendril start web', 'tendril start db --site ulm --wait').action(
    (service: string, flags: WaitFlags, called: Command) =>
      updateService(
        { shell, command: called },
        service,
        flags,
        'starting',
        async (client, name) => {
          const outcome = await client.start(name);
          const { stoppedSites = [] } = await client.service(name);
          for (const site of stoppedSites) {
            const path = printable([...client.transport.cluster, site].join('/'));
            shell.stderr.write(
              `${path} stays stopped until: tendril start ${name} --site ${path}\n`,
            );
          }
          return outcome;
        },
      ),
  );
}
