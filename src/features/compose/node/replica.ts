/** Compose on a replica: converts per-site projects on apply, and when values change. */
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createComposeApi } from '../api/index.ts';
import { ProjectConverter } from './project-converter.ts';

export const composeOnReplica: ReplicaFeature = {
  create({ clock, driver, events, identity, logger }) {
    const converter = new ProjectConverter({
      cipher: () => identity.cipher,
      clock,
      driver,
      logger,
    });
    return {
      api: createComposeApi(converter),
      start() {
        events.on('stateChanged', () => converter.checkSoon());
        events.on('groupChanged', () => converter.checkSoon());
        converter.checkSoon();
      },
      stop: () => converter.stop(),
    };
  },
};
