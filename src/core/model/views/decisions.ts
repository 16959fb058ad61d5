/**
 * The record of each placement decision: which replica decided, on which facts, and what it chose.
 * The records form a chain of hashes (services/scheduling/core/decision-chain.ts), which shows if
 * one was changed or removed.
 */
import * as z from 'zod/mini';
import { PLACEMENT_POLICIES } from '../spec/service.ts';

/**
 * Why an instance was placed: a new one was needed, or an earlier one was lost, had to move, had an
 * outdated spec, or was refused by its child. The last three causes apply to instances added for
 * the users of a self-organising service.
 */
export const DECISION_CAUSES = [
  'create',
  'replace',
  'migrate',
  'update',
  'refused',
  'latency',
  'overload',
  'demand',
] as const;
export type DecisionCause = (typeof DECISION_CAUSES)[number];

/** Why a candidate was rejected. `tendril describe` shows details while an instance waits. */
export const REJECTIONS = [
  'not_connected',
  'cordoned',
  'excluded',
  'host_port',
  'not_named',
  'no_nodes',
  'resources',
  'unsuitable',
] as const;
export type RejectionReason = (typeof REJECTIONS)[number];

const seenCandidateSchema = z.strictObject({
  name: z.string(),
  /**
   * The candidate's score, where higher is better. Scores from different decisions are not
   * comparable.
   */
  score: z.number(),
  /**
   * How busy the candidate would be with this instance (see `busyFraction`). Above 1 if it is
   * overbooked.
   */
  load: z.number(),
  /** The free resources of the whole candidate before the decision. */
  cpuMilli: z.number(),
  memoryBytes: z.number(),
});

export type CandidateFacts = z.output<typeof seenCandidateSchema>;

const moduleFactsSchema = z.strictObject({
  /**
   * How the policy module affected the decision. `narrowed` means that it could only exclude
   * candidates, because the service has its own policy, and `failed` that it returned no scores.
   */
  effect: z.enum(['ranked', 'narrowed', 'failed']),
  /** The policy module's scores, in the order of `candidates`. */
  scores: z.array(z.number()),
  /** The number of eligible candidates that the module excluded. */
  excluded: z.int(),
});
export type ModuleFacts = z.output<typeof moduleFactsSchema>;

export const seenSchema = z.strictObject({
  policy: z.enum(PLACEMENT_POLICIES),
  /** The best candidates first, at most `limits.decisionCandidates`. */
  candidates: z.array(seenCandidateSchema),
  /** The number of eligible candidates that are not listed. */
  others: z.int(),
  /** The number of rejected candidates, by reason. */
  rejected: z.partialRecord(z.enum(REJECTIONS), z.int()),
  /**
   * The policy module's part in the decision. Present only if the orchestrator has a module and
   * there was a choice of candidates.
   */
  module: z.optional(moduleFactsSchema),
});
/** The facts on which a decision was based. */
export type PlacementFacts = z.output<typeof seenSchema>;

export const decidedBySchema = z.strictObject({
  term: z.int(),
  /** The replica that decided. */
  leader: z.string(),
  /**
   * The votes that elected the leader, each with the voter's load; empty with a standing leader.
   */
  votes: z.array(z.strictObject({ voter: z.string(), load: z.number() })),
});
export type DecidedBy = z.output<typeof decidedBySchema>;

export const decisionRecordSchema = z.strictObject({
  /** The record's sequence number. Numbers start at 1 and have no gaps. */
  number: z.int(),
  atMs: z.number(),
  cause: z.enum(DECISION_CAUSES),
  service: z.string(),
  instance: z.string(),
  /** The instance that this one replaces. */
  replaces: z.nullable(z.string()),
  /** The idempotency key of the request that caused the decision, or null if no request did. */
  request: z.nullable(z.string()),
  /** The facts on which the decision was based, or null if the log entry does not contain them. */
  seen: z.nullable(seenSchema),
  choice: z.string(),
  ...decidedBySchema.shape,
  /** The hash of the previous record; in the first record, the hash of the epoch. */
  before: z.string(),
  hash: z.string(),
});
export type DecisionRecord = z.output<typeof decisionRecordSchema>;

const linkSchema = z.strictObject({ number: z.int(), hash: z.string() });
/** Identifies a record and, by its hash, all records before it. */
export type ChainLink = z.output<typeof linkSchema>;

export const chainVerdictSchema = z.strictObject({
  ok: z.boolean(),
  /** The number of verified records. */
  records: z.int(),
  /** The number and hash of the record that precedes the oldest stored one. */
  anchor: linkSchema,
  /**
   * The number and hash of the newest record. A user can save them to check later that no earlier
   * record was changed.
   */
  tip: linkSchema,
  /** The first record that was tampered with and the evidence for it, or null if there is none. */
  problem: z.nullable(z.strictObject({ number: z.int(), what: z.string() })),
});
export type ChainVerdict = z.output<typeof chainVerdictSchema>;
