/** The process's shell policy, and the reader of its own log, which is loaded on first use. */
import type { UpFeature } from '../../../server/up/up-feature.ts';
import type { OwnLogReader } from '../api/node-log.ts';
import type { ShellPolicy } from './node-shell.ts';

interface DebugService {
  readonly readLog: OwnLogReader['read'];
  /** Not read from a node's profile, which in a micro cloud is a copy from when the node joined. */
  readonly shellPolicy: ShellPolicy;
}

export const debugInProcess: UpFeature<DebugService> = {
  createService: ({ recentLines, shell, upgradeKey }) => ({
    shellPolicy: { shell, upgradeKey },
    async readLog({ follow = false, sinceMs, tail }, signal) {
      const { readOwnLog } = await import('../../../adapters/log-lines/own-log.ts');
      return readOwnLog(recentLines, { follow, sinceMs, tailLines: tail, signal });
    },
  }),
};
