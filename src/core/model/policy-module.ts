/**
 * What a policy module gets and returns (docs/how-to/scheduling.md). Operators write code against
 * these fields, so they keep their names. They contain nothing of the program, the environment or
 * the secrets of a service.
 */
import type { Result } from '../base/result.ts';
import type { ResourceVector } from './messages/summary.ts';
import type { PlacementPolicyName, Position } from './spec/service.ts';

export interface PolicyService {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly runtime: string;
  /** What one instance reserves. */
  readonly resources: ResourceVector;
  /** Its own policy, which ranks in place of the module. Null: it has none. */
  readonly policy: PlacementPolicyName | null;
}

export interface PolicyCandidate {
  readonly name: string;
  readonly kind: 'node' | 'cluster';
  readonly nodes: number;
  /** Of a cluster: the labels that all of its nodes have. */
  readonly labels: Readonly<Record<string, string>>;
  /** Of a cluster: the centre of its nodes. */
  readonly position: Position | null;
  readonly total: ResourceVector;
  readonly free: ResourceVector;
  readonly load: number;
  /** How many instances of the service it has. */
  readonly instances: number;
}

export interface PolicyQuestion {
  readonly service: PolicyService;
  /** In the order of their names. */
  readonly candidates: readonly PolicyCandidate[];
}

/** Finite numbers by candidate, higher is better. A missing candidate is excluded. */
export type PolicyScores = ReadonlyMap<string, number>;

export interface PolicyFailure {
  /** Completes a sentence that begins with "the policy module". */
  readonly problem: string;
  /** Its process has ended or was killed, so the next question would probably wait in vain. */
  readonly isDown: boolean;
}

export type PolicyAnswer = Result<PolicyScores, PolicyFailure>;
