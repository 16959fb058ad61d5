/**
 * `tendril upgrade`. Before uploading the package, the command verifies it with the same code that
 * a node uses.
 */

import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { readPackage } from '../../../adapters/versions/package-file.ts';
import { withClient } from '../../../cli/connect.ts';
import { addExamples, wholeNumber } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import { TreeUpgrade } from '../cli/upgrade-tree.ts';
import { upgradeLimits } from '../core/limits.ts';

interface UpgradeFlags {
  readonly file: string;
  readonly maxParallel: number;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('upgrade')
    .description(
      'Rolls out a version of tendril to all nodes below the orchestrator, and to its replicas last. ' +
        'Instances keep running. A node rolls back to its old version if the new one does not ' +
        `report back within ${limits.upgradeTrialMs / 60_000} minutes, and the upgrade stops ` +
        'there. Run it again to continue.',
    )
    .requiredOption('-f, --file <package>', 'the .tgz file that `npm run package` builds')
    .option('--max-parallel <number>', 'number of nodes to upgrade at a time', parallelOption, 1);
  addExamples(
    command,
    'tendril upgrade --file tendril-0.2.0-linux-x64.tgz --site garching',
    'tendril upgrade --file tendril-0.2.0-linux-x64.tgz --max-parallel 5',
  ).action(async (flags: UpgradeFlags, called: Command) => {
    const bytes = await readPackageFile(resolve(shell.cwd, flags.file));
    const { platform, version } = await readPackage(bytes);
    const file = { sha256: createHash('sha256').update(bytes).digest('hex'), bytes: bytes.length };
    await withClient(shell, called, async ({ transport }) => {
      const blobs = new BlobClient(transport);
      await sendContents(blobs, shell, [{ blob: blobOf(file), bytes }], async () => undefined);
      shell.stdout.write(`tendril ${version} for ${platform}\nsha256 ${file.sha256}\n`);
      await new TreeUpgrade(shell, transport, { file, platform, version }).run(flags.maxParallel);
    });
  });
}

function parallelOption(text: string): number {
  const count = wholeNumber(text);
  if (count >= 1 && count <= upgradeLimits.parallelUpgrades) return count;
  throw new InvalidArgumentError(`Expected a number from 1 to ${upgradeLimits.parallelUpgrades}.`);
}

async function readPackageFile(path: string): Promise<Buffer> {
  const found = await stat(path).catch(() => null);
  if (!found?.isFile()) throw new CodedError('invalid_package', `there is no file ${path}`);
  if (found.size > limits.packageBytes)
    throw new CodedError('invalid_package', `it has over ${limits.packageBytes} bytes`);
  return readFile(path);
}
