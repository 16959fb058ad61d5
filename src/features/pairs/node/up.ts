/** Lets `tendril up` become the agent of a pair, and adds `tendril pair`. */
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { ProcessContext, UpFeature } from '../../../server/up/up-feature.ts';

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
  runInstead: async (words, software) => (await import('./box/start.ts')).startBox(words, software),
  createService: ({ restart, untilStarted }) => ({ restart, untilStarted }),
};
