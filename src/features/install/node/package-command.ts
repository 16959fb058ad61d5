/** `tendril package put | list` */
import { resolve } from 'node:path';
import type { Command } from 'commander';
import { readPackage, splitPackage } from '../../../adapters/versions/package-file.ts';
import { withTransport } from '../../../cli/connect.ts';
import { addExamples } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import { describeFile, readPackageFile } from '../../upgrades/node/upgrade-command.ts';
import { readInstaller } from '../cli/install-command.ts';
import { type InstallPackage, platformSchema } from '../core/schema.ts';

export function register(program: Command, shell: Shell): void {
  const group = program
    .command('package')
    .description(
      'Manages the packages for the install command that `tendril token create` prints.',
    );
  const print = ({ platform, version }: InstallPackage) =>
    shell.stdout.write(`tendril ${version} for ${platform}\n`);

  const put = group
    .command('put')
    .description(
      'Uploads packages, replacing any package of the same architecture. Install commands that were printed before the change stop working.',
    )
    .argument('<files...>', 'the .tgz files of `npm run package`, one for each architecture');
  addExamples(put, 'tendril package put tendril-0.2.0-linux-arm64.tgz').action(
    (paths: string[], _flags: unknown, called: Command) =>
      withTransport(shell, called, async (transport) => {
        for (const path of paths) {
          const bytes = await readPackageFile(resolve(shell.cwd, path));
          const body = await inspectPackage(path, bytes);
          await sendContents(
            new BlobClient(transport),
            shell,
            [{ blob: blobOf(body), bytes }],
            () => transport.json('POST', '/v1/install/packages', { body }),
          );
          print(body);
        }
      }),
  );

  const list = group.command('list').description('Lists the uploaded packages.');
  addExamples(list, 'tendril package list').action(async (_flags: unknown, called: Command) => {
    const { packages } = await withTransport(shell, called, readInstaller);
    for (const file of packages) print(file);
    if (packages.length === 0) shell.stderr.write('There are no packages.\n');
  });
}

async function inspectPackage(path: string, bytes: Buffer): Promise<InstallPackage> {
  const { nodejs, program } = await splitPackage(bytes);
  const contents = await readPackage(program);
  const platform = platformSchema.safeParse(contents.platform).data;
  if (!platform) throw new CodedError('invalid_package', `${path} is for an unsupported platform`);
  if (!nodejs) throw new CodedError('invalid_package', `${path} does not contain Node`);
  return { ...describeFile(bytes), platform, version: contents.version };
}
