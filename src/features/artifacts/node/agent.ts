/** Artifacts and objects on a node. Everything but the hooks is loaded on first use. */

import { join, relative } from 'node:path';
import { InstanceSockets } from '../../../adapters/tmpfs/instance-sockets.ts';
import { blobOf } from '../../../core/model/spec/artifact.ts';
import type { NodeFeature, NodeHooks } from '../../../server/worker/node-feature.ts';
import type { ArtifactFiles } from './artifact-files.ts';
import { ArtifactLoader, type OpenArtifacts } from './artifact-loader.ts';
import { ExpiryProbe } from './expiry/expiry-probe.ts';
import { ObjectCopies } from './object-copies.ts';
import { type ObjectSocketSupport, ObjectSockets } from './object-sockets.ts';

interface ArtifactNodeHooks extends NodeHooks {
  readonly loader: ArtifactLoader<ArtifactFiles>;
}

export const artifactsOnNode: NodeFeature<ArtifactNodeHooks> = {
  create({ clock, logger, loop, request, role }, { machine }) {
    const open: OpenArtifacts<ArtifactFiles> = async (users) => {
      if (role.type === 'replica') {
        const { artifactsOnReplica } = await import('./replica.ts');
        return role.features.get(artifactsOnReplica).service.placerFor(users);
      }
      const { openNodeArtifacts } = await import('./node-artifacts.ts');
      return openNodeArtifacts({ ...users, clock, membership: role.membership }, machine.directory);
    };
    const loader: ArtifactLoader<ArtifactFiles> = new ArtifactLoader(open, async (hash) => {
      (await loader.opened()).expiring.mark(hash);
      expiry.wake(1); // which saves the mark
    });
    const expiry = new ExpiryProbe(
      {
        loop,
        removeCopies: (): Promise<number> => copies.removeExpired(),
        removeBytes: async () => (await loader.opened()).cache.removeExpired(),
      },
      machine.directory,
    );
    const copies = new ObjectCopies(
      {
        clock,
        logger,
        has: (blob) => loader.has(blob),
        onExpiring: async (hash, inMs) => {
          expiry.wake(inMs);
          await (await loader.opened()).markExpiring(hash);
        },
      },
      join(machine.directory, 'program-objects'),
    );
    return {
      loader,
      stop: async () => expiry.stop(),
      agentCreated() {
        // The replica shares the node's blobs, and may evict some before any instance starts.
        if (role.type === 'replica') void loader.opened();
      },
      agentStarted() {
        // Bytes may be removed only once it is known which of them instances and tasks use.
        loader.spare(() => copies.values().map(blobOf));
        expiry.start();
      },
      createInstanceHooks({ assignments, home, socketRoutes: routes }) {
        const usesObjects = () => [...assignments()].some(({ spec }) => spec.objects?.length);
        loader.retain(() => (usesObjects() ? copies.blobs() : []));
        const support: ObjectSocketSupport = {
          owner: relative(machine.directory, home.directory),
          routes,
          sockets: new InstanceSockets(home.uid),
          openServer: async (contents) => {
            const { ObjectServer } = await import('./object-server.ts');
            const uploads = join(home.directory, 'uploads');
            return new ObjectServer({ clock, contents, copies, logger, request, routes }, uploads);
          },
        };
        return [loader.createHook(assignments), new ObjectSockets(support, loader)];
      },
      loadCallHandlers: async () =>
        (await import('./call-handlers.ts')).createArtifactHandlers(loader),
    };
  },
};
