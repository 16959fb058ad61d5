/** Gives an instance its volumes. They outlive the instance, so the hook releases nothing. */

import { must } from '../../core/base/assert.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { creatableFoldersOf } from '../../core/model/spec/host-folders.ts';
import {
  hasState,
  IMAGE_VOLUMES,
  keepsImageVolumes,
  sharesSockets,
} from '../../core/model/spec/volume.ts';
import type { InstanceHook } from '../../drivers/agent/instance-hooks.ts';
import type { DataAssignment } from '../../ports/volume-folders.ts';
import type { NodeVolumes } from './node-volumes.ts';

export function createVolumeHook(volumes: NodeVolumes): InstanceHook {
  return {
    stage: async (request, declared) => {
      if (needsCheck(declared)) await volumes.check(declared);
      const checkImageVolumes = (paths: readonly string[]) =>
        volumes.check(addImageVolumes(declared, paths));
      return keepsImageVolumes(declared.spec) ? { ...request, checkImageVolumes } : request;
    },
    prepare: async (request, afterStart) => {
      const declared = request.assignment;
      const seeds = request.artifacts?.flatMap(({ path, seedFiles: files, source }) =>
        files ? { path, source, files } : [],
      );
      const placed = needsCheck(declared) ? await volumes.place(declared, seeds) : undefined;
      // The runtime may extend this through `placeImageVolumes`, because only it knows whether the
      // image has a `VOLUME`.
      let used: DataAssignment = declared;
      const placeImageVolumes = async (paths: readonly string[]) => {
        used = addImageVolumes(declared, paths);
        return must((await volumes.place(used)).at(-1), 'a volume').source;
      };
      afterStart(async () => {
        if (hasState(used.spec)) await volumes.markUsed(used);
      });
      return {
        ...request,
        artifacts: request.artifacts?.filter(({ seedFiles }) => !seedFiles),
        volumes: placed,
        placeImageVolumes: keepsImageVolumes(declared.spec) ? placeImageVolumes : undefined,
      };
    },
  };
}

/** Even a reader must not create a folder in the place of another service's missing data. */
function needsCheck({ spec }: Assignment): boolean {
  return hasState(spec) || creatableFoldersOf(spec).length > 0 || sharesSockets(spec);
}

function addImageVolumes(assignment: Assignment, imagePaths: readonly string[]): DataAssignment {
  const { spec } = assignment;
  const volumes = [...spec.volumes, { name: IMAGE_VOLUMES, path: '/' }];
  return { ...assignment, imagePaths, spec: { ...spec, volumes } };
}
