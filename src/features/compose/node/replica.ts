/** Compose on a replica: converts per-site projects on apply, and when values change. */

import type { ReplicaFeature, ReplicaHooks } from '../../../server/orchestrator/replica-feature.ts';
import { imagesOnReplica } from '../../images/node/replica.ts';
import { createComposeApi } from '../api/index.ts';
import { ProjectConverter } from './project-converter.ts';

export interface ComposeHooks extends ReplicaHooks {
  readonly converter: Pick<ProjectConverter, 'convertStale'>;
}

export const composeOnReplica: ReplicaFeature<ComposeHooks> = {
  create({ clock, driver, events, features, identity, logger }) {
    const converter = new ProjectConverter({
      cipher: () => identity.cipher,
      clock,
      driver,
      logger,
      // Images come later in the list, because they pin what the converter produces.
      prepare: (request) => features.get(imagesOnReplica).prepareRequest(request),
    });
    return {
      api: createComposeApi(converter),
      converter,
      findConversions: (state) => converter.convertAll(state),
      start() {
        events.on('stateChanged', () => converter.checkSoon());
        events.on('groupChanged', () => converter.checkSoon());
        converter.checkSoon();
      },
      stop: () => converter.stop(),
    };
  },
};
