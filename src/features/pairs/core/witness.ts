/**
 * The replicated state of pairs: at a parent, what it has granted to the pairs of its sites, and at
 * a site, the status of its own pair.
 *
 *  - pairs/witness-has-memory: A witness's id changes whenever it may have forgotten a grant, and
 *    it grants only terms that name its id. Both boxes have then agreed on the term since. A
 *    process cannot tell whether its disk has returned to a snapshot, so each start counts.
 */
import { ok } from '../../../core/base/result.ts';
import type { PairStatus } from '../../../core/model/sites/pair.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { pairLimits } from './limits.ts';
import { grantTerm, type TermGrant } from './rules.ts';
import type { WitnessCall, WitnessVerdict } from './schema.ts';

interface WitnessedPair {
  /** Of the secret that the two boxes share. */
  readonly secretHash: string;
  /** The site's join token, so that a replacement of the site does not inherit the pair. */
  readonly joinedWith: string;
  readonly registeredAtMs: number;
  /** The secrets from before the latest changes of partner, by which a replaced box is known. */
  readonly formerHashes: readonly string[];
  grant?: TermGrant | undefined;
  /** Until when a waiting box may take over, because a person has ordered it. */
  forcedUntilMs?: number | undefined;
}

interface StoredPairs {
  readonly sites: [site: string, pair: WitnessedPair][];
  readonly own: PairStatus | undefined;
}

export class PairTable implements StatePart {
  sites = new Map<string, WitnessedPair>();
  own: PairStatus | undefined;

  toJSON(): StoredPairs {
    return { sites: [...this.sites], own: this.own };
  }

  restore(stored: unknown): void {
    const { own, sites } = (stored ?? {}) as Partial<StoredPairs>;
    this.sites = new Map(sites);
    this.own = own;
  }
}

export const pairQueries: StateQueries = { pair: (state) => state.part(PairTable).own };

/** Undefined once the site has been revoked, removed or replaced, which so ends both boxes. */
export function findPair(state: OrchestratorState, site: string): WitnessedPair | undefined {
  const pair = state.part(PairTable).sites.get(site);
  const record = state.children.get(site)?.record;
  return record && !record.isRevoked && record.joinedWith === pair?.joinedWith ? pair : undefined;
}

/** `run` is random, and exists only in the memory of the leader's process. */
export function witnessIdOf(run: string, pair: WitnessedPair): string {
  return `${run}.${pair.registeredAtMs}.${pair.secretHash.slice(0, 8)}`;
}

type BoxCall = Omit<WitnessCall, 'secret'> & { readonly run: string };

/** What the log already says about the call. `due` needs an entry first. */
export function judgeCall(
  state: OrchestratorState,
  { box, isWaiting, run, site, term }: BoxCall,
  nowMs: number,
): Exclude<WitnessVerdict, 'forced' | 'replaced'> | 'due' {
  const pair = findPair(state, site);
  if (!pair) return 'none';
  if (!term) return isWaiting && nowMs < (pair.forcedUntilMs ?? 0) ? 'due' : 'none';
  const grant = grantTerm(pair.grant, { epoch: term.epoch, box });
  if (grant !== pair.grant) return term.witness === witnessIdOf(run, pair) ? 'due' : 'none';
  return grant.epoch === term.epoch && grant.box === box ? 'granted' : 'denied';
}

export type PairRequest =
  | { readonly type: 'registerPair'; readonly site: string; readonly secretHash: string }
  | ({ readonly type: 'grantPair' } & BoxCall)
  | { readonly type: 'forceTakeover'; readonly site: string }
  | { readonly type: 'recordPair'; readonly status: Omit<PairStatus, 'sinceMs'> | null };

const common = {
  since: 2,
  needs: needsSystemWrite,
  quota: null,
  createsIn: null,
  audit: notAudited,
};

export const PAIR_REQUESTS: RequestDefinitions<PairRequest> = {
  registerPair: {
    ...common,
    apply(state, { secretHash, site }, _changes, registeredAtMs) {
      const record = state.children.get(site)?.record;
      if (record?.kind !== 'cluster') return refuseRequest('not_found', `site ${site}`);
      const known = findPair(state, site);
      // The site is running again, so an order to take over has lost its reason.
      if (known) known.forcedUntilMs = undefined;
      if (known?.secretHash === secretHash) return ok({ effect: 'unchanged', name: site });
      const formerHashes = [...(known?.formerHashes ?? []), known?.secretHash ?? '']
        .filter((hash) => hash !== '' && hash !== secretHash)
        .slice(-pairLimits.pairFormerPartners);
      const { sites } = state.part(PairTable);
      for (const name of sites.keys()) if (!findPair(state, name)) sites.delete(name);
      sites.set(site, { secretHash, joinedWith: record.joinedWith, registeredAtMs, formerHashes });
      return ok({ effect: 'changed', name: site });
    },
  },
  grantPair: {
    ...common,
    apply(state, call, changes, atMs) {
      const { box, name, site, term } = call;
      const pair = findPair(state, site);
      if (!pair || judgeCall(state, call, atMs) !== 'due')
        return ok({ effect: 'unchanged', name: site });
      if (term) pair.grant = { epoch: term.epoch, box };
      pair.forcedUntilMs = undefined;
      const message = term
        ? `box ${name} may continue alone (epoch ${term.epoch + 1})`
        : `box ${name} takes over, as a person has ordered`;
      changes.event(`cluster/${site}`, message, 'warning');
      return ok({ effect: 'changed', name: site });
    },
  },
  forceTakeover: {
    ...common,
    needs: () => [['nodes.write']],
    audit: ({ site }) => ({ action: 'take-over', subject: `cluster/${site}` }),
    apply(state, { site }, _changes, atMs) {
      const pair = findPair(state, site);
      if (!pair) return refuseRequest('not_found', `a pair at ${site}`);
      pair.forcedUntilMs = atMs + pairLimits.pairTakeoverMs;
      return ok({ effect: 'changed', name: site });
    },
  },
  recordPair: {
    ...common,
    apply(state, { status }, _changes, atMs) {
      const table = state.part(PairTable);
      const sinceMs = table.own && table.own.state === status?.state ? table.own.sinceMs : atMs;
      table.own = status ? { ...status, sinceMs } : undefined;
      return ok({ effect: 'changed', name: state.name });
    },
  },
};
