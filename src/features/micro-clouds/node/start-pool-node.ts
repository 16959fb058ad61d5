/** Runs a `PoolNodeDriver` with real files, HTTP requests to its home, and real parts. */
import * as z from 'zod/mini';
import { keyFingerprint } from '../../../adapters/tls/fingerprint.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { tolerant } from '../../../core/model/compatibility.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { restoreFromSpare, updateSpare, warnOfRestored } from '../../../ports/spare-copies.ts';
import type { Store } from '../../../ports/store.ts';
import { readText, writeText } from '../../../server/documents.ts';
import { openMembership } from '../../../server/membership.ts';
import type { Profile } from '../../../server/up/profile.ts';
import {
  type NodeComponents,
  type NodeParts,
  type NodeSettings,
  runNode,
} from '../../../server/up/run-node.ts';
import { runWorker } from '../../../server/worker/worker.ts';
import { type Formation, formationResponseSchema, formationSchema } from '../core/formation.ts';
import { partOf } from '../core/node-part.ts';
import { ClusterDirectory } from './cluster-directory.ts';
import { ClusterFolder } from './cluster-folder.ts';
import { PoolNodeDriver } from './pool-node.ts';
import { microCloudsInProcess } from './up.ts';

const FORMATION = 'formation.json';

export async function startPoolNode(
  components: NodeComponents,
  settings: NodeSettings,
): Promise<NodeParts> {
  const { clock, logger, store } = components;
  const { name, parent } = settings.profile;
  if (!parent)
    throw new CodedError(
      'data_dir_corrupt',
      'this free node has no record of the orchestrator that it joined',
    );
  if (await restoreFromSpare(store, FORMATION, (text) => storedSchema.parse(JSON.parse(text))))
    warnOfRestored(logger, FORMATION);
  const updateFormationSpare = () => updateSpare(store, FORMATION);
  const givenUrl = settings.givenUrls.parent;
  const home = await openMembership(components, {
    name,
    parent,
    givenUrl,
    machine: settings.profile,
  });
  const files = new ClusterDirectory({ clock, home, logger }, settings.directory, settings.profile);
  const current = settings.services.get(microCloudsInProcess);
  const node = new PoolNodeDriver<Profile, Omit<NodeParts, 'api'>>(
    {
      clock,
      logger,
      formationFile: {
        read: async () =>
          unlessForFormerKey(await readFormation(store), name, home.identity.keyPem),
        write: (formation) =>
          writeText(store, FORMATION, JSON.stringify({ formation })).then(updateFormationSpare),
        remove: () => store.remove(FORMATION).then(updateFormationSpare),
      },
      folder: new ClusterFolder(files, settings.profile.labels),
      home: {
        readFormation: async () =>
          formationResponseSchema.parse(await home.request('GET', '/v1/formation')).formation,
        reportProblem: (problem) => home.request('POST', '/v1/formation/problem', problem),
      },
      startFree: (listener) => {
        current.listener = listener;
        current.formation = undefined;
        return runWorker({ ...components, membership: home }, settings);
      },
      startMember: ({ formation }, profile, listener) => {
        current.listener = listener;
        current.formation = formation;
        return runNode(
          { ...components, store: files.store },
          {
            ...settings,
            profile,
            givenUrls: {},
            onRefusalChanged: undefined,
            directory: files.directory,
          },
        );
      },
      onFailure: settings.onFailure,
    },
    name,
  );
  const stop = async () => {
    await node.stop();
    home.close();
  };
  try {
    const { isRefused } = await node.start();
    return { runtimes: node.running?.runtimes ?? [], api: null, isRefused, stop };
  } catch (error) {
    home.close();
    throw error;
  }
}

/**
 * A worker that has rejoined its home with a new key starts in the pool, and joins its cluster from
 * there. A voter does not, because it would delete what may be the only copy of the cluster's log.
 */
function unlessForFormerKey(
  formation: Formation | null,
  node: string,
  keyPem: string,
): Formation | null {
  const part = partOf(formation, node);
  const isFormer =
    part.kind === 'worker' && part.member.publicKeyFingerprint !== keyFingerprint(keyPem);
  return isFormer ? null : formation;
}

const storedSchema = z.object({ formation: z.nullable(tolerant(formationSchema)) });

async function readFormation(store: Store): Promise<Formation | null> {
  const text = await readText(store, FORMATION);
  if (text === null) return null;
  const stored = storedSchema.safeParse(parseJson(text));
  if (!stored.success) throw new CodedError('data_dir_corrupt', FORMATION);
  return stored.data.formation;
}
