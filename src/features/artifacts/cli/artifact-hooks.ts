/** `tendril apply` uploads the local files that manifests refer to, such as `moduleFile`. */
import type { ResourceHooks } from '../../../cli/feature.ts';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { BlobClient } from './blob-client.ts';
import { sendContents } from './send.ts';
import { originsOf } from './sources.ts';

export const hooks: ResourceHooks = {
  async aroundApply({ client, command, shell }, manifests, apply) {
    const paths = manifests.flatMap(({ contentsPath }) => contentsPath ?? []);
    if (paths.length === 0) return apply();
    const guard = await UploadGuard.open(shell, command.optsWithGlobals());
    const origins = await Promise.all(paths.map((path) => originsOf(guard, path)));
    return sendContents(new BlobClient(client.transport), shell, origins.flat(), apply);
  },
};
