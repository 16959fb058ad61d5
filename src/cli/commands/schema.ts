/** `tendril schema` */
import type { Command } from 'commander';
import { addExamples } from '../options.ts';
import type { Shell } from '../shell.ts';

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('schema')
    .description(
      'Prints the JSON Schema of manifests, which lets an editor complete and check their fields. It needs no orchestrator.\n\n' +
        'To set up your editor, see docs/reference/services.md.',
    );
  addExamples(command, 'tendril schema > tendril.schema.json').action(async () => {
    const { generateManifestSchema } = await import('../manifest/json-schema.ts');
    shell.stdout.write(`${JSON.stringify(generateManifestSchema(), null, 2)}\n`);
  });
}
