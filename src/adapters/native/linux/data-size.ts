/**
 * Measures the data of a service with du(1), so that a huge folder costs this process nothing. The
 * sandbox mounts the folder read-only, which keeps the scan from writing access times.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { runInSandbox, ToolFailure } from './data-sandbox.ts';

/** A file that disappears during the scan is normal. After other errors, the sum is too low. */
const SCAN = 'nice -n 19 du -skx /scan 2>&1 | grep -v "No such file or directory$" | head -n 1';

export async function measureData(paths: readonly string[]): Promise<number> {
  let bytes = 0;
  for (const source of paths) {
    if (paths.some((outer) => source.startsWith(`${outer}/`))) continue;
    const output = await runInSandbox({
      command: ['sh', '-c', SCAN],
      mounts: [{ source, target: '/scan' }],
      signal: AbortSignal.timeout(limits.volumeMeasureMs),
    }).catch((error: unknown) => {
      // Among the host folders of a service, there may be a socket, or a folder that is gone.
      if (paths.length > 1 && error instanceof ToolFailure && error.errors.includes(' cd: '))
        return '0';
      throw error;
    });
    bytes += 1024 * Number.parseInt(output, 10);
    if (Number.isNaN(bytes)) throw new CodedError('volume_failed', `${source} cannot be read`);
  }
  return bytes;
}
