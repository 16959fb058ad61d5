/** `tendril node link`. A site's link is configured in its Site instead. */
import { Argument, type Command, InvalidArgumentError } from 'commander';
import { withClient } from '../../../cli/connect.ts';
import { nameOf } from '../../../cli/kinds.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { parseBytes } from '../../../core/base/quantity.ts';
import { LINK_TYPES, type LinkSettings } from '../../../core/model/messages/link-settings.ts';

export function registerNodeLink(group: Command, shell: Shell): void {
  const command = group
    .command('link')
    .description(
      "Configures the node's link to its orchestrator, replacing all earlier settings. A metered link uses little traffic, but a failure of the node is noticed minutes later.",
    )
    .argument('<name>', 'name of the node')
    .addArgument(new Argument('<type>', 'type of the link').choices(LINK_TYPES))
    .option('--download-rate <bytes>', 'limit downloads to this many bytes a second', bytesOption)
    .option('--monthly-budget <bytes>', 'raise an alert at 80 % of this traffic', bytesOption);
  addExamples(command, 'tendril node link gateway-1 metered --monthly-budget 500Mi').action(
    async (written: string, link: LinkSettings['link'], flags: LinkSettings, called: Command) => {
      const name = nameOf('node', written);
      const { downloadRate, monthlyBudget } = flags;
      const { effect } = await withClient(shell, called, (client) =>
        client.setNodeLink(name, { link, downloadRate, monthlyBudget }),
      );
      shell.stdout.write(`node/${name} ${effect}\n`);
    },
  );
}

function bytesOption(text: string): number {
  const bytes = parseBytes(text);
  if (bytes === null) throw new InvalidArgumentError('Expected an amount such as 200Ki or 1G.');
  return bytes;
}
