/** Copies of snapshots on a replica. The stores and the relay are loaded on first use. */
import { ClockHistory } from '../../../../core/base/clock-history.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { isMember } from '../../../../core/model/messages/membership.ts';
import type {
  ReplicaFeature,
  ReplicaHooks,
} from '../../../../server/orchestrator/replica-feature.ts';
import { createCopyApi } from '../../api/copies/routes.ts';
import { ChildCopyAccess, nodeHasApplication } from '../../core/copies/child-access.ts';
import type { CopyCatalog } from '../../ports/snapshot-copies.ts';
import type { BackupArchives } from './archives.ts';
import { CopyAudit } from './copy-audit.ts';
import type { CopyService } from './copy-service.ts';

export const copiesOnReplica: ReplicaFeature<
  { catalog: CopyCatalog; archives: BackupArchives } & ReplicaHooks
> = {
  create(components, settings) {
    const { clock, core } = components;
    const access = new ChildCopyAccess((node, application) =>
      nodeHasApplication(core.state, node, application),
    );
    const history = new ClockHistory();
    history.read(clock.nowMs(), clock.elapsedMs());
    let service: Promise<CopyService> | undefined;
    const load = () => {
      service ??= import('./copy-service.ts').then(
        ({ CopyService }) => new CopyService({ ...components, access, history }, settings),
      );
      return service;
    };
    const audit = new CopyAudit({
      ...components,
      hasCopy: async (...request) => (await load()).hasCopy(...request),
    });
    return {
      catalog: {
        list: async (application, signal) => (await load()).list(application, signal),
        grant: (grant) => access.grant(grant, clock.elapsedMs()),
      },
      archives: {
        put: async (...archive) => (await load()).archives.put(...archive),
        list: async (site) => (await load()).archives.list(site),
        read: async (site, name) => (await load()).archives.read(site, name),
      },
      api: createCopyApi({
        checkMember(peer) {
          if (!isMember(core.state.children.get(peer.name)?.record, peer))
            throw new CodedError('not_a_member', peer.name);
        },
        serve: async (...request) => (await load()).serve(...request),
        keyOf: async (site) => (await load()).revealKey(site),
        forget: async (...request) => (await load()).router.forget(...request),
      }),
      start: async () => audit.start(),
      async stop() {
        audit.stop();
        (await service)?.stop();
      },
    };
  },
};
