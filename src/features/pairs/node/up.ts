/** Decides whether `tendril up` starts a node, or the agent of a pair. Also has `tendril pair`. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { chooseDataDirectory } from '../../../adapters/file-store/choose-directory.ts';
import { dataDirectoryFlag } from '../../../adapters/versions/launch.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { ProcessContext, UpFeature } from '../../../server/up/up-feature.ts';
import { AGENT_VARIABLE, hasPairFlag, homeOf, isPairedNode, recordFileOf } from './paths.ts';

interface PairService extends Pick<ProcessContext, 'restart' | 'untilStarted'> {
  /** The node's own agent, which runs its instances. */
  instances?: AgentDriver;
  /** Set once a pairing has begun, and this process is about to become the pair's agent. */
  isPairing?: boolean;
}

export const pairsInProcess: UpFeature<PairService> = {
  commands: [
    {
      name: 'pair',
      group: 'Recovery and certificates:',
      summary: 'on a box of a pair: show its state, or take over',
      isLocal: true,
      load: () => import('./pair-command.ts'),
    },
  ],
  async runInstead(words, software) {
    if (isPairedNode() || words.includes('--help') || words.includes('-h')) return null;
    const directory =
      process.env[AGENT_VARIABLE] ??
      (await chooseDataDirectory({ option: dataDirectoryFlag(words), environment: process.env }));
    // The box that remains when a pair ends may still have the flag.
    const isRemaining = existsSync(join(directory, 'format.json')) && existsSync(homeOf(directory));
    const isJoining = hasPairFlag(words) && !isRemaining;
    if (!isJoining && !existsSync(recordFileOf(directory))) return null;
    return (await import('./box/start.ts')).startBox(directory, words, software);
  },
  createService: ({ restart, untilStarted }) => ({ restart, untilStarted }),
};
