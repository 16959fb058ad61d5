/** `tendril certificate renew HOST` */
import type { Command } from 'commander';
import { withClient } from '../../../cli/connect.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';

export function register(program: Command, shell: Shell): void {
  const renew = program
    .command('certificate')
    .description(
      'Operates the certificates of hosts with tls: auto. To list them, run tendril get certificates (docs/how-to/https.md).',
    )
    .command('renew')
    .summary('order a certificate with a new key now')
    .description(
      'Orders a certificate with a new key now, even if a failed order is backing off. The current certificate stays in use until the new one is issued.',
    )
    .argument('<host>', 'a host with tls: auto')
    .option('--revoke', "then revoke the host's earlier certificates at the CA");
  addExamples(
    renew,
    'tendril certificate renew shop.example.org',
    'tendril certificate renew ulm.example.org --revoke',
  ).action((host: string, { revoke }: { readonly revoke?: true }, called: Command) =>
    withClient(shell, called, async ({ transport }) => {
      const path = `/v1/certificates/${encodeURIComponent(host)}/renew`;
      await transport.json('POST', path, { body: { revoke } });
      shell.stdout.write(`certificate/${host} ${revoke ? 'replacement' : 'renewal'} requested\n`);
      shell.stderr.write(`See the result: tendril describe certificate ${host}\n`);
    }),
  );
}
