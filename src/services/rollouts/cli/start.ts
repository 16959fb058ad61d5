/** `tendril start SERVICE | APPLICATION` */
import type { Command } from 'commander';
import { addExamples, addUpdateWaitOptions, type UpdateWaitFlags } from '../../../cli/options.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { changeApplication, listServices } from '../../applications/cli/application-client.ts';
import { addTargetArgument } from '../../applications/cli/find-target.ts';
import { updateService } from './update-service.ts';

export function register(program: Command, shell: Shell): void {
  const command = addTargetArgument(program.command('start')).description(
    'Starts a stopped service or application. With --site, only that site starts. ' +
      'A site that was stopped with --site stays stopped until you start it with --site. ' +
      'To deploy a service, use `tendril apply`; to start a node, `tendril up`.',
  );
  addUpdateWaitOptions(command, 'the instances are ready');
  addExamples(command, 'tendril start web', 'tendril start db --site ulm --wait').action(
    (words: string[], flags: UpdateWaitFlags, called: Command) =>
      updateService(
        { shell, command: called },
        words,
        flags,
        'starting',
        async (client, { kind, name }) => {
          const isService = kind === 'service';
          const outcome = await (isService
            ? client.start(name)
            : changeApplication(client, name, 'start'));
          const names = isService ? [name] : await listServices(client, name);
          const views = await Promise.all(names.map((one) => client.service(one)));
          for (const site of new Set(views.flatMap(({ stoppedSites = [] }) => stoppedSites))) {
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
