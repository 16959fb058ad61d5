/** The replicated list of packages, with one for each platform, and the request that changes it. */
import { ok } from '../../../core/base/result.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import {
  needsSystemWrite,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { StatePart } from '../../../core/orchestrator/state/state.ts';
import type { InstallPackage } from './schema.ts';

export class InstallPackages implements StatePart {
  /** Sorted, so that uploading the same packages again does not change the script's hash. */
  all: readonly InstallPackage[] = [];

  toJSON(): readonly InstallPackage[] {
    return this.all;
  }

  restore(stored: unknown): void {
    this.all = (stored as readonly InstallPackage[] | undefined) ?? [];
  }
}

export const installQueries: StateQueries = {
  blobsInUse: (state) => state.part(InstallPackages).all.map(blobOf),
};

export interface PutInstallPackage {
  readonly type: 'putInstallPackage';
  readonly file: InstallPackage;
}

export const INSTALL_REQUESTS: RequestDefinitions<PutInstallPackage> = {
  putInstallPackage: {
    since: 1,
    needs: needsSystemWrite,
    quota: null,
    createsIn: null,
    audit: ({ file }) => ({ action: 'upload', subject: 'orchestrator/packages', details: file }),
    apply(state, { file }) {
      const packages = state.part(InstallPackages);
      const others = packages.all.filter(({ platform }) => platform !== file.platform);
      packages.all = [...others, file].sort((a, b) => (a.platform < b.platform ? -1 : 1));
      return ok({ effect: 'changed', name: file.platform });
    },
  },
};
