/**
 * The record of each placement decision: which replica decided, on which facts, and what it chose.
 * The records form a chain of hashes (services/scheduling/core/decision-chain.ts), which shows if
 * one was changed or removed.
 */
import * as z from 'zod/mini';
import { PLACEMENT_POLICIES } from '../spec/service.ts';

/**
 * Why an instance was placed: a new one is wanted, one was lost, one has to move, one has an old
 * spec, or the chosen child refused it. The last three are for the users of a self-organising
 * service.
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
  /** Higher is better. Scores of different decisions cannot be compared. */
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
   * `narrowed` means that the service has a policy of its own, and `failed` that the module
   * returned no scores.
   */
  effect: z.enum(['ranked', 'narrowed', 'failed']),
  /** In the order of `candidates`. */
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
   * Present only if the orchestrator has a policy module and the instance had a choice of places.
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
  /** Counts from 1, without a gap. */
  number: z.int(),
  atMs: z.number(),
  cause: z.enum(DECISION_CAUSES),
  service: z.string(),
  instance: z.string(),
  /** The instance that this one replaces. */
  replaces: z.nullable(z.string()),
  /** The idempotency key of the request that caused the decision, or null if no request did. */
  request: z.nullable(z.string()),
  /** Null: the log entry does not contain these facts. */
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
  /** The link before the oldest stored record. */
  anchor: linkSchema,
  /** The newest record. A user who notes it can check later that nothing before it was changed. */
  tip: linkSchema,
  /** The first record that was tampered with and the evidence for it, or null if there is none. */
  problem: z.nullable(z.strictObject({ number: z.int(), what: z.string() })),
});
export type ChainVerdict = z.output<typeof chainVerdictSchema>;
