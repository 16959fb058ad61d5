/** `tendril upgrade`, and the one upgrader of a process, which is loaded for the first order. */
import type { UpFeature } from '../../../server/up/up-feature.ts';
import type { Upgrader } from './upgrader.ts';

export const upgradesInProcess: UpFeature<Promise<Upgrader>> = {
  commands: [
    {
      name: 'upgrade',
      group: 'Nodes and sites:',
      summary: 'upgrade tendril on all nodes',
      load: () => import('./upgrade-command.ts'),
    },
  ],
  async createService({ clock, directory, launch, logger, restart, software, untilStarted }) {
    // Wait for start-up to finish, because a new version must not pass its trial before all of its
    // subsystems have started.
    const [{ Upgrader }] = await Promise.all([import('./upgrader.ts'), untilStarted()]);
    return new Upgrader({ clock, logger, restart }, { directory, launch, version: software });
  },
};
