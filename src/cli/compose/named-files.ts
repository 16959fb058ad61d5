/** The files that a Compose file names, and that have to be read before it can be converted. */
import type { ComposeFile } from './parse-compose.ts';
import type { Place } from './place.ts';
import { envFilesOf } from './variables.ts';
import { filesToMount } from './volumes.ts';

export interface NamedFile {
  readonly path: string;
  readonly place: Place;
  /** `ifPresent`: the file may be missing. `ifText`: it may also be a folder or a non-text file. */
  readonly need: 'always' | 'ifPresent' | 'ifText';
}

export function filesNamedBy(
  { configs, secrets, services }: ComposeFile,
  place: Place,
): NamedFile[] {
  const files: NamedFile[] = [];
  for (const [section, declared] of Object.entries({ configs, secrets }))
    for (const [name, { file }] of Object.entries(declared))
      if (file !== undefined)
        files.push({ path: file, place: place.at(section, name, 'file'), need: 'always' });
  for (const [name, service] of Object.entries(services)) {
    const at = place.at('services', name);
    files.push(...envFilesOf(service, at));
    for (const path of filesToMount(service.volumes))
      files.push({ path, place: at.at('volumes'), need: 'ifText' });
  }
  return files;
}
