/**
 * `tendril upgrade`. Before uploading the package, the command verifies it with the same code that
 * a node uses.
 */

import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { readPackage, splitPackage } from '../../../adapters/versions/package-file.ts';
import { KeyedQueue } from '../../../async/keyed-queue.ts';
import type { ApiTransport } from '../../../cli/api/transport.ts';
import { withClient } from '../../../cli/connect.ts';
import type { ClusterPath } from '../../../cli/context/cluster-path.ts';
import { addExamples, wholeNumber } from '../../../cli/options.ts';
import type { Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { blobOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import {
  addMaintenanceOptions,
  FleetMaintenance,
  type MaintenanceFlags,
} from '../../../services/maintenance/cli/fleet-maintenance.ts';
import { BlobClient } from '../../artifacts/cli/blob-client.ts';
import { sendContents } from '../../artifacts/cli/send.ts';
import type { BlobOrigin } from '../../artifacts/cli/sources.ts';
import type { SentRelease } from '../cli/upgrade-node.ts';
import { TreeUpgrade } from '../cli/upgrade-tree.ts';
import { upgradeLimits } from '../core/limits.ts';
import type { OrderedPackage } from '../core/schema.ts';
import { readSigningKey } from './key-command.ts';
import { publicKeyOf, signPackage } from './upgrade-keys.ts';

interface UpgradeFlags extends MaintenanceFlags {
  readonly file: readonly string[];
  readonly key?: string;
  readonly maxParallel: number;
}

export function register(program: Command, shell: Shell): void {
  const command = program
    .command('upgrade')
    .description(
      'Rolls out a version of tendril to all nodes below the orchestrator, and to its replicas last. ' +
        "A node downloads at once, and restarts in its site's maintenance window. " +
        'Instances keep running. A node rolls back to its old version if the new one does not ' +
        `report back within ${limits.upgradeTrialMs / 60_000} minutes, and the upgrade stops ` +
        'there. Run it again to continue.',
    )
    .requiredOption(
      '-f, --file <packages...>',
      'the .tgz files of `npm run package`, one for each architecture',
    )
    .option('--key <file>', 'sign with this key, from `tendril upgrade-key create`')
    .option('--max-parallel <number>', 'number of nodes to upgrade at a time', parallelOption, 1);
  addExamples(
    addMaintenanceOptions(command),
    'tendril upgrade --file tendril-0.2.0-linux-x64.tgz --site garching',
    'tendril upgrade --file packages/*.tgz --key upgrade.key --max-parallel 5',
    'tendril upgrade --file packages/*.tgz --waves-of shop',
  ).action(async (flags: UpgradeFlags, called: Command) => {
    const { lines, nodeBuilds, programs, ...release } = await readRelease(shell, flags);
    await withClient(shell, called, async (client) => {
      const { transport } = client;
      const fleet = await FleetMaintenance.open(shell, client, flags);
      const send = (origins: readonly BlobOrigin[]) =>
        sendContents(new BlobClient(transport, 'gzip'), shell, origins, async () => undefined);
      const uploads = new KeyedQueue();
      const supplyNodejs: SentRelease['supplyNodejs'] = ({ nodeVersion, platform }) =>
        uploads.run(platform, async () => {
          const build = nodeBuilds.get(platform);
          if (!build || build.nodeVersion === nodeVersion) return;
          await send([build]);
          nodeBuilds.delete(platform);
        });
      await send(programs);
      shell.stdout.write(`${lines.join('\n')}\n`);
      const backUp = (cluster: ClusterPath) => backUpCluster(transport, shell, cluster);
      const components = { backUp, fleet, shell, transport };
      await new TreeUpgrade(components, { ...release, supplyNodejs }, flags).run();
    });
  });
}

async function backUpCluster(transport: ApiTransport, shell: Shell, cluster: ClusterPath) {
  const { takeBackup } = await import('../../recovery/node/backup-command.ts');
  const below = transport.toCluster(cluster);
  return takeBackup(below, shell).finally(() => below.close());
}

async function readRelease({ cwd }: Shell, flags: UpgradeFlags) {
  const key = flags.key === undefined ? undefined : await readSigningKey(resolve(cwd, flags.key));
  const packages = new Map<string, OrderedPackage>();
  const programs: BlobOrigin[] = [];
  const nodeBuilds = new Map<string, BlobOrigin & { readonly nodeVersion: string | undefined }>();
  const lines: string[] = [];
  let first = '';
  for (const path of flags.file) {
    const packed = await readPackageFile(resolve(cwd, path));
    const { nodejs, program } = await splitPackage(packed);
    const { nodeVersion, platform, version } = await readPackage(program);
    first ||= version;
    if (version !== first)
      throw new CodedError('invalid_package', `${path} has version ${version}, not ${first}`);
    if (packages.has(platform))
      throw new CodedError('invalid_package', `${path} is the second one for ${platform}`);
    const ordered = {
      version,
      package: describeFile(program),
      nodejs: nodejs && describeFile(nodejs),
    };
    programs.push({ blob: blobOf(ordered.package), bytes: program });
    if (nodejs && ordered.nodejs)
      nodeBuilds.set(platform, { blob: blobOf(ordered.nodejs), bytes: nodejs, nodeVersion });
    packages.set(platform, key ? signPackage(key, ordered) : ordered);
    lines.push(
      `tendril ${version} for ${platform}${nodeVersion ? `, with Node ${nodeVersion}` : ''}`,
      `sha256 ${ordered.package.sha256}`,
    );
  }
  return { lines, nodeBuilds, programs, version: first, packages, key: key && publicKeyOf(key) };
}

export function describeFile(bytes: Buffer): FileBlob {
  return { sha256: createHash('sha256').update(bytes).digest('hex'), bytes: bytes.length };
}

function parallelOption(text: string): number {
  const count = wholeNumber(text);
  if (count >= 1 && count <= upgradeLimits.parallelUpgrades) return count;
  throw new InvalidArgumentError(`Expected a number from 1 to ${upgradeLimits.parallelUpgrades}.`);
}

export async function readPackageFile(path: string): Promise<Buffer> {
  const found = await stat(path).catch(() => null);
  if (!found?.isFile()) throw new CodedError('invalid_package', `there is no file ${path}`);
  if (found.size > limits.fullPackageBytes)
    throw new CodedError('invalid_package', `it has over ${limits.fullPackageBytes} bytes`);
  return readFile(path);
}
