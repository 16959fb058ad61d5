/** `tendril apply` uploads the local files that manifests refer to, such as `moduleFile`. */
import type { ResourceHooks } from '../../../cli/feature.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { blobReferenceSchema } from '../../../core/model/spec/artifact.ts';
import { BlobClient } from './blob-client.ts';
import { sendContents } from './send.ts';
import { originsOfContents } from './sources.ts';

export const hooks: ResourceHooks = {
  async aroundApply({ client, command, shell }, manifests, apply) {
    const uploads = manifests.flatMap(({ contentsPath: path, resource }) =>
      path === undefined ? [] : { path, isFolder: blobReferenceSchema.parse(resource.spec).folder },
    );
    if (uploads.length === 0) return apply();
    const guard = await UploadGuard.open(shell, command.optsWithGlobals());
    const origins = await Promise.all(
      uploads.map(({ isFolder, path }) => originsOfContents(guard, path, isFolder)),
    );
    return sendContents(new BlobClient(client.transport), shell, origins.flat(), apply);
  },
};
