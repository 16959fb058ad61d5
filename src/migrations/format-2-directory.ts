/**
 * Step 1 of migrate-directory.ts for data format 2. Everything that is written here is unknown to
 * the previous version, and is written again if the step is repeated.
 *
 *  - conversion/import-keeps-original: `format-2/` has the old log and documents before the
 *    format changes.
 */
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { makePrivateDirectory, writeWhole } from '../adapters/file-store/files.ts';
import { FileStore } from '../adapters/file-store/store.ts';
import { createVolumeId, UsedVolumes } from '../adapters/native/used-volumes.ts';
import { FileVolumeFolders } from '../adapters/native/volume-folders.ts';
import { CodedError } from '../core/model/errors.ts';
import { fullVolumeName, IMAGE_VOLUMES, volumeOwner } from '../core/model/spec/volume.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';
import { sha256 } from '../drivers/sha256.ts';
import { removeFolder } from '../io/remove-folder.ts';
import type { Logger } from '../ports/logger.ts';
import { readText, writeText } from '../server/documents.ts';
import type { LogContent } from '../server/replica/restore-state.ts';
import type { Profile } from '../server/up/profile.ts';
import { convertAssignments, type Omission } from './format-2-specs.ts';
import { IMPORTED_EPOCH, importState } from './format-2-state.ts';
import { prepareImageVolumes } from './format-2-volumes.ts';

const ORIGINAL_FOLDER = 'format-2';
const REPORT_FILE = 'not-imported.json';

const OF_EVERY_LOG: readonly Omission[] = [
  { subject: 'history', problem: 'earlier versions of services; a running update ends at once' },
  { subject: 'runs', problem: 'the runs of tasks, and objects that recent runs have written' },
  { subject: 'records', problem: 'the audit trail, decision records and the state of alerts' },
];

interface ImportInit {
  readonly path: string;
  /** The folder with the log and the desired state: `path`, or that of a formed cluster. */
  readonly home: string;
  readonly profile: Profile;
  readonly isOnTrial: boolean;
  readonly dockerHost: string | undefined;
  /** Writes the converted copy of the log, if there is one. */
  readonly prepareLog: (convert: (log: LogContent) => OrchestratorState | null) => Promise<void>;
}

export async function prepareImport(logger: Logger, init: ImportInit): Promise<void> {
  const { path, prepareLog, profile } = init;
  if (init.isOnTrial)
    throw new CodedError(
      'data_dir_format',
      `${path} has format 2, which tendril upgrade cannot convert`,
      [{ field: '', message: 'install the new package on the machine' }],
    );
  const omissions: Omission[] = [];
  let inEtcd: LogContent | undefined;
  await prepareLog(({ entries, snapshot }) => {
    const stored = JSON.parse(snapshot ?? 'null');
    if (profile.log && stored?.epoch.endsWith(IMPORTED_EPOCH)) return null;
    if (profile.log) inEtcd = { entries, snapshot };
    if (stored && !stored.members)
      throw new CodedError('data_dir_format', `${path} was written after commit 03d7791`);
    const imported = importState(stored, entries, sha256);
    omissions.push(...imported.omissions, ...OF_EVERY_LOG);
    return imported.state;
  });
  await keepOriginal(path);
  if (inEtcd)
    await writeWhole(join(path, ORIGINAL_FOLDER), 'etcd.json', Buffer.from(JSON.stringify(inEtcd)));
  logger.debug({}, 'migration: kept the original');
  omissions.push(...(await importNode(logger, init)));
  logger.debug({}, 'migration: converted the assignments');
  await writeWhole(path, REPORT_FILE, Buffer.from(`${JSON.stringify(omissions, null, 2)}\n`));
  for (const { problem, subject } of omissions)
    logger.warn({ subject, problem, file: join(path, REPORT_FILE) }, 'not imported from format 2');
}

async function keepOriginal(path: string): Promise<void> {
  const original = join(path, ORIGINAL_FOLDER);
  await removeFolder(original);
  const folders = ['documents', 'log', 'cluster/documents', 'cluster/log'];
  for (const folder of folders.filter((one) => existsSync(join(path, one)))) {
    await makePrivateDirectory(join(original, folder));
    for (const file of await readdir(join(path, folder), { withFileTypes: true }))
      if (file.isFile()) {
        const content = await readFile(join(path, folder, file.name));
        await writeWhole(join(original, folder), file.name, content);
      }
  }
  await writeWhole(original, 'format.json', await readFile(join(path, 'format.json')));
}

/** Converts the desired state, and gives each volume an id, so that its loss is noticed. */
async function importNode(logger: Logger, init: ImportInit): Promise<Omission[]> {
  const { dockerHost, home, path, profile } = init;
  const store = new FileStore(join(home, 'documents'));
  const wishes = await readText(store, 'wishes.json');
  if (wishes === null) return [];
  const { containers, omissions, text, ...converted } = convertAssignments(wishes);
  // As today, a service that is free to move keeps no `VOLUME`s.
  const keeping = containers.filter(({ spec }) => spec.selfOrganising === undefined);
  const found = await prepareImageVolumes(logger, { dockerHost, path, uid: profile.uid }, keeping);
  const accepted = converted.accepted.map((one) => {
    const imagePaths = found.get(one.id);
    const volumes = [...one.spec.volumes, { name: IMAGE_VOLUMES, path: '/' }];
    return imagePaths ? { ...one, imagePaths, spec: { ...one.spec, volumes } } : one;
  });
  await writeText(store, 'assignments.json', text);
  const ofMachine = new FileStore(join(path, 'documents'));
  await ofMachine.remove('volumes.json');
  const volumes = accepted.flatMap(({ id, service, spec }) =>
    spec.volumes.map((one) => fullVolumeName(volumeOwner(id, service), one)),
  );
  const used = new UsedVolumes(ofMachine);
  for (const volume of new Set(volumes)) {
    const [folder, id] = [join(path, 'volumes', volume), createVolumeId()];
    await makePrivateDirectory(dirname(folder));
    await writeWhole(dirname(folder), `${basename(folder)}.id`, Buffer.from(`${id}\n`));
    // Its disk may not be mounted, so a folder that is absent counts as missing.
    await used.set(volume, { id, inode: '' });
  }
  const folders = new FileVolumeFolders((folder) => new FileStore(folder), path);
  for (const assignment of accepted) await folders.markUsed(assignment);
  const problem =
    'what the container has written outside its volumes and host folders is lost at its next restart';
  return [...omissions, ...containers.map(({ id }) => ({ subject: `instance/${id}`, problem }))];
}
