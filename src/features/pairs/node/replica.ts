/** Pairs on a replica: the witness for the sites below it, and the routes of its own pair. */
import { randomBytes } from 'node:crypto';
import { hashSecret } from '../../../adapters/tls/token-secret.ts';
import { TokenBucket } from '../../../core/base/token-bucket.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { isMember } from '../../../core/model/messages/membership.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import { createPairApi, type WitnessService } from '../api/routes.ts';
import { pairLimits } from '../core/limits.ts';
import { findPair, judgeCall, type PairRequest, PairTable, witnessIdOf } from '../core/witness.ts';
import { PairedNode } from './paired-node.ts';
import { isPairedNode } from './paths.ts';

export const pairsOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { core, driver, events } = components;
    const paired = isPairedNode() ? new PairedNode(components, settings) : null;
    const forgetEndedPair = () => {
      if (!core.leads || !core.state.part(PairTable).own) return;
      events.off('stateChanged', forgetEndedPair);
      void driver.submit({ type: 'recordPair', status: null });
    };
    const loadSite = async () =>
      new (await import('./site-service.ts')).SiteService(components, settings);
    return {
      api: createPairApi(createWitness(components), loadSite),
      wrapUplink: (uplink) => paired?.watch(uplink) ?? uplink,
      async start() {
        if (paired) paired.start();
        else if (core.state.part(PairTable).own) events.on('stateChanged', forgetEndedPair);
      },
      stop: async () => paired?.stop(),
    };
  },
};

function createWitness({ clock, core, driver }: ReplicaFeatureComponents): WitnessService {
  const run = randomBytes(9).toString('base64url');
  const budgets = new Map<string, TokenBucket>();
  const write = async (request: Extract<PairRequest, { site: string }>) => {
    const { pairWriteEachMs: oneEachMs, pairWritesAtOnce: burst } = pairLimits;
    const nowMs = clock.elapsedMs();
    const budget = budgets.getOrInsertComputed(
      request.site,
      () => new TokenBucket({ burst, oneEachMs, nowMs }),
    );
    if (!budget.take(nowMs)) throw new CodedError('rate_limited');
    const outcome = await driver.submit(request);
    if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
    return outcome.value.effect;
  };
  return {
    async register(peer, secretHash) {
      const site = peer.name;
      if (!isMember(core.state.children.get(site)?.record, peer) || peer.kind !== 'cluster')
        throw new CodedError('not_a_member', site);
      const known = findPair(core.state, site);
      if (known?.secretHash !== secretHash || known.forcedUntilMs !== undefined)
        await write({ type: 'registerPair', site, secretHash });
      const pair = findPair(core.state, site);
      if (!pair) throw new CodedError('not_a_member', site);
      return witnessIdOf(run, pair);
    },
    async decide({ secret, ...asked }) {
      const call = { ...asked, run };
      const [pair, hash] = [findPair(core.state, call.site), hashSecret(secret)];
      if (pair?.secretHash !== hash) return pair?.formerHashes.includes(hash) ? 'replaced' : 'none';
      const known = judgeCall(core.state, call, clock.nowMs());
      if (known !== 'due') return known;
      const effect = await write({ type: 'grantPair', ...call });
      if (!call.term) return effect === 'changed' ? 'forced' : 'none';
      const verdict = judgeCall(core.state, call, clock.nowMs());
      return verdict === 'due' ? 'none' : verdict;
    },
  };
}
