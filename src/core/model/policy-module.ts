/**
 * The input and output of a policy module (docs/how-to/scheduling.md). Operators write code against
 * these fields, so they must not be renamed. They reveal nothing about the program, the environment
 * or the secrets of a service.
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
  /**
   * The service's own policy, which ranks the candidates instead of the module. Null if it has
   * none.
   */
  readonly policy: PlacementPolicyName | null;
}

export interface PolicyCandidate {
  readonly name: string;
  readonly kind: 'node' | 'cluster';
  readonly nodes: number;
  /** For a cluster, the labels that all of its nodes have. */
  readonly labels: Readonly<Record<string, string>>;
  /** For a cluster, the centre of its nodes. */
  readonly position: Position | null;
  readonly total: ResourceVector;
  readonly free: ResourceVector;
  readonly load: number;
  /** The number of instances of the service on this candidate. */
  readonly instances: number;
}

export interface PolicyQuery {
  readonly service: PolicyService;
  /** The nodes or clusters that could run the instance, sorted by name. */
  readonly candidates: readonly PolicyCandidate[];
}

/**
 * A finite score for each candidate, where higher is better. A candidate without a score is
 * excluded.
 */
export type PolicyScores = ReadonlyMap<string, number>;

export interface PolicyFailure {
  /** What went wrong, phrased to complete a sentence that begins with "the policy module". */
  readonly problem: string;
  /**
   * The module's process has exited or was killed, so the next query would probably get no
   * response.
   */
  readonly isDown: boolean;
}

export type PolicyResponse = Result<PolicyScores, PolicyFailure>;
