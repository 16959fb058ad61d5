/** `tendril bundle create | apply | load` */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { applyAndWait } from '../../../cli/commands/apply.ts';
import { confirmOverwrite } from '../../../cli/confirm/confirm-overwrite.ts';
import { withClient } from '../../../cli/connect.ts';
import type { HookContext } from '../../../cli/feature.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import { manifestsOf } from '../../../cli/manifest/command-manifests.ts';
import type { Manifest } from '../../../cli/manifest/parse-manifests.ts';
import { type PreparationFlags, withPrepared } from '../../../cli/manifest/prepare-applications.ts';
import {
  addExamples,
  addUpdateWaitOptions,
  FILES,
  fileOption,
  type UpdateWaitFlags,
} from '../../../cli/options.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import type { Shell } from '../../../cli/shell.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { BundleWriter } from './create-bundle.ts';
import { loadBundle } from './load-bundle.ts';

interface CreateFlags extends PreparationFlags {
  readonly filename: readonly string[];
  readonly architecture?: readonly string[];
}

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('bundle')
    .description(
      'Carries an application and its images to a site on a USB stick or in a disk image.',
    );
  for (const add of [registerCreate, registerApply, registerLoad]) add(group, shell);
}

function registerCreate(group: Command, shell: Shell): void {
  const create = group
    .command('create')
    .description('Writes manifests or a Compose project to one file, with all images and files.')
    .argument('<file>', 'the bundle to write')
    .requiredOption('-f, --filename <file>', FILES, fileOption)
    .option(
      '--architecture <name>',
      'such as arm64; can be repeated (default: as the known nodes)',
      fileOption,
    )
    .option('-p, --project-name <name>', 'Compose: name of the application')
    .option('--profile <name>', 'Compose: activate this profile; can be repeated', fileOption)
    .option('--no-build', 'Compose: pull named images, and keep the others as they are')
    .option('--no-seed', "Compose: start new volumes without the files of the project's folders")
    .option('-y, --yes', 'answer yes to all questions');
  addExamples(create, 'tendril bundle create shop.bundle -f compose.yaml').action(
    async (file: string, flags: CreateFlags, command: Command) => {
      await confirmOverwrite(shell, file, flags.yes);
      const manifests = await manifestsOf(shell, command, flags.filename);
      await withClient(shell, command, (client) =>
        withPrepared({ client, command, shell }, manifests, flags, async (prepared) => {
          const writer = new BundleWriter({ client, command, shell });
          for (const one of prepared) await writer.add(one, flags.architecture);
          const bytes = await writer.write(resolve(shell.cwd, file));
          shell.stdout.write(`Wrote ${file} (${readableBytes(bytes)}).\n`);
          for (const { name } of writer.images) shell.stdout.write(`  image/${name}\n`);
          shell.stderr.write('note: the secrets and variables in a bundle are not encrypted\n');
        }),
      );
    },
  );
}

function registerApply(group: Command, shell: Shell): void {
  const apply = group
    .command('apply')
    .description('Loads the images of a bundle and applies its manifests. Needs no uplink.')
    .argument('<file>', 'the bundle; - for standard input')
    .option('-y, --yes', 'answer yes to all questions');
  addExamples(
    addUpdateWaitOptions(apply, 'all services are running'),
    'tendril bundle apply /media/usb/shop.bundle --wait',
  ).action((file: string, flags: PreparationFlags & UpdateWaitFlags, command: Command) =>
    withClient(shell, command, async (client) => {
      const context = { client, command, shell };
      const manifests = await loadBundle(context, file);
      for (const manifest of manifests) await refuseSecondCopy(context, manifest);
      await withPrepared(context, manifests, flags, (prepared) =>
        applyAndWait(context, prepared, { ...flags, output: 'text' }),
      );
    }),
  );
}

function registerLoad(group: Command, shell: Shell): void {
  const load = group
    .command('load')
    .description(
      'Loads only the images of a bundle, so that the site need not download them for a release.',
    )
    .argument('<file>', 'the bundle; - for standard input');
  addExamples(load, 'tendril bundle load /media/usb/shop.bundle').action(
    (file: string, _flags: unknown, command: Command) =>
      withClient(shell, command, async (client) => {
        await loadBundle({ client, command, shell }, file);
      }),
  );
}

/** A site's own application would run beside the one from its parent, with empty volumes. */
async function refuseSecondCopy({ client }: HookContext, { resource }: Manifest): Promise<void> {
  const kind = kindNamed(resource.kind);
  if (!kind || !['Application', 'Service'].includes(resource.kind)) return;
  const { name } = resource.metadata;
  const view = await client.resource(kind, name).catch((error: unknown) => {
    if (error instanceof CodedError && error.code === 'not_found') return {};
    throw error;
  });
  if (!('owner' in view) || view.owner !== 'parent') return;
  throw new HintedError(
    'conflict',
    `this site gets ${kind.singular} ${name} from its parent, so the bundle would start a second copy without its data`,
    [],
    'The images are loaded now. Apply the release at the parent, and the site will not download them.',
  );
}
