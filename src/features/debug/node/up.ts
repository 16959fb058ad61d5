/** The reader of the process's own log, which is loaded for the first request. */
import type { UpFeature } from '../../../server/up/up-feature.ts';
import type { OwnLogReader } from '../api/node-log.ts';

export const debugInProcess: UpFeature<OwnLogReader['read']> = {
  createService:
    ({ recentLines }) =>
    async ({ follow = false, sinceMs, tail }, signal) => {
      const { readOwnLog } = await import('../../../adapters/log-lines/own-log.ts');
      return readOwnLog(recentLines, { follow, sinceMs, tailLines: tail, signal });
    },
};
