/** Finds what belongs in the snapshots of an application, and what they cannot contain. */
import { realpath, stat } from 'node:fs/promises';
import { listMounts, requireResponsive } from '../../../adapters/native/host-folder-probe.ts';
import type { VolumeReport } from '../../../core/model/messages/volume-ids.ts';
import { isOnInnerMount } from '../../../core/model/spec/host-folders.ts';
import { isHostFolders } from '../../../core/model/spec/volume.ts';
import {
  type DataFolders,
  dataUserOf,
  listDataMounts,
} from '../../../data/core/application-data.ts';
import { findExemption } from '../../../data/core/backup-settings.ts';
import { systemCode } from '../../../io/system-code.ts';
import { explainPartial, explainUnreadable, isOnNetwork } from '../core/gaps.ts';
import type { LocalApplication } from './application.ts';

export interface DataSurvey extends DataFolders {
  /** The volumes and host folders that a snapshot lacks in whole or in part, with the reason. */
  readonly gaps: ReadonlyMap<string, string>;
  /** The host paths that have no files to save: sockets, pipes, devices, or nothing at all. */
  readonly special: readonly string[];
}

/** The name of a volume, or the path of a host folder. */
export function folderOf({ folders, name }: Pick<VolumeReport, 'folders' | 'name'>): string {
  return folders?.[0] ?? name;
}

/** With `includesExempt`, caches and the data with `backup: none` count like all other data. */
export async function surveyData(
  application: LocalApplication,
  reports: readonly VolumeReport[],
  includesExempt = false,
): Promise<DataSurvey> {
  const { components, folders: used, members, policy } = application;
  const mounted = members.map(dataUserOf).flatMap(({ owner, spec }) => listDataMounts(owner, spec));
  const all = [
    ...reports.filter((one) => one.state !== 'missing' && application.owns(one)),
    ...mounted.filter(({ folders }) => folders),
  ].filter(({ folders, name }) => folders || !isHostFolders(name));
  const wanted = new Set(
    all.filter((one) => includesExempt || !findExemption(policy, one)).map(folderOf),
  );
  const unwanted = all.map(folderOf).filter((one) => !wanted.has(one));
  const mounts = await listMounts();
  const points = mounts.map(({ point }) => point);
  const gaps = new Map<string, string>();
  const [special, hostFolders]: [string[], string[]] = [[], []];
  for (const path of [...wanted].filter((one) => one.startsWith('/'))) {
    if (!policy.hostFolders && isOnNetwork(path, mounts)) {
      gaps.set(
        path,
        `${path} is on a network file system; to copy it, set backup.hostFolders: true`,
      );
      continue;
    }
    await requireResponsive([path]);
    const found = await stat(path).catch(systemCode);
    if (typeof found === 'string' && found !== 'ENOENT') {
      gaps.set(path, `${path} cannot be read (${found})`);
      continue;
    }
    if (typeof found === 'string' || !(found.isDirectory() || found.isFile())) {
      special.push(path);
      continue;
    }
    const gap = explainUnreadable(path, await realpath(path), await application.findOwnDirectory());
    if (gap) gaps.set(path, gap);
    else hostFolders.push(path);
  }
  // An outer folder that no instance mounts must not hide one that is in use.
  const saved = hostFolders.filter(
    (path) =>
      used.hostFolders.includes(path) ||
      !used.hostFolders.some((own) => isOnInnerMount(own, path, points)),
  );
  const volumes = [...wanted].filter((one) => !one.startsWith('/'));
  for (const folder of [...volumes, ...hostFolders]) {
    const path = volumes.includes(folder)
      ? await components.agent.volumes.files.locate(folder).catch(() => null)
      : folder;
    const gap = path && explainPartial(path, { saved, unwanted }, points);
    if (gap) gaps.set(folder, gap);
  }
  return { volumes, hostFolders: saved, gaps, special };
}
