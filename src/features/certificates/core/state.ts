/** The replicated state of automatic certificates, so that a new leader repeats no order. */
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import {
  type ChallengeType,
  DEFAULT_ISSUER,
  ISSUER,
  ISSUER_NAME,
  type IssuerSpec,
} from './schema.ts';

/** A secret of this feature, with the generation of the authority whose key has sealed it. */
export interface SealedKey {
  readonly text: string;
  readonly generation: number;
}

/** A child that may have a key. `joinedAtMs` tells it from a machine that has replaced it. */
export interface KeyHolder {
  readonly name: string;
  readonly joinedAtMs: number;
}

/** A site below a region that may have a key. It is lost when another key ends at its path. */
export interface DistantHolder {
  readonly path: string;
  /** The last member key that had ended there when the site became a holder. */
  readonly endedKey?: string | undefined;
}

/** What is needed to revoke a certificate. */
export interface RevocableCertificate {
  readonly host: string;
  /** In hex. */
  readonly serial: string;
  readonly directory: string;
  readonly notAfterMs: number;
  /** The JSON of `{ leaf, key }`, both as PEM. */
  readonly proof: SealedKey;
  holders: readonly KeyHolder[];
  distantHolders?: readonly DistantHolder[] | undefined;
  /** An operator has asked to revoke it. */
  isCondemned?: true | undefined;
}

export interface IssuedCertificate extends RevocableCertificate {
  readonly notBeforeMs: number;
  readonly challenge: ChallengeType;
  /** The time for its renewal that the CA has advised. Set when that renewal begins. */
  advisedAtMs?: number | undefined;
  /** The chain and the key, in the form in which they travel with routes. */
  readonly sealed: { readonly digest: string; readonly text: string };
}

export interface PendingChallenge {
  readonly type: ChallengeType;
  readonly token: string;
  /** The body of the HTTP response, or the value of the TXT record. */
  readonly response: string;
}

export interface OrderProblem {
  readonly kind: 'outage' | 'rate-limit' | 'refused' | 'validation';
  readonly reason: string;
  /** The challenge that has failed. */
  readonly challenge?: ChallengeType | undefined;
}

export interface RetryState {
  /** The attempts since the last success, or since the kind of problem has changed. */
  attempts: number;
  /** The back-off after the last attempt. */
  wait?: { readonly fromMs: number; readonly forMs: number } | undefined;
  problem?: OrderProblem | undefined;
}

/** How the routes use a host. */
export interface HostUsage {
  readonly services: readonly string[];
  /** Whether this orchestrator opens the host itself. */
  readonly isOpenHere: boolean;
  /** The children that open the host, or that pass it on. */
  readonly children: readonly string[];
  /** The paths of the clusters that open the host. Absent unless one is below a region. */
  readonly paths?: readonly string[] | undefined;
  /** Where HTTP-01 responses are served. */
  readonly http: 'here' | 'below' | 'nowhere';
}

export interface CertificateRecord extends RetryState {
  readonly host: string;
  readonly namespace: string;
  usage: HostUsage;
  /** Set while no route has the host. */
  unusedSinceMs?: number | undefined;
  /** Whether the host counts against its namespace's limit. Only then is it ordered. */
  readonly isAdmitted: boolean;
  issued?: IssuedCertificate | undefined;
  pending?: PendingChallenge | undefined;
  isRenewalRequested?: true | undefined;
  /** Why the other type of challenge has failed, if both have. */
  otherReason?: string | undefined;
}

export interface RetiredCertificate extends RevocableCertificate, RetryState {
  /** The service that gets the events. */
  readonly service: string;
}

/** Counts hosts, for each namespace and in total. */
export class HostCounts {
  readonly #byNamespace: Map<string, number>;
  total: number;

  constructor(original?: HostCounts) {
    this.#byNamespace = new Map(original ? original.#byNamespace : []);
    this.total = original?.total ?? 0;
  }

  of(namespace: string): number {
    return this.#byNamespace.get(namespace) ?? 0;
  }

  add(namespace: string, change: 1 | -1): void {
    const count = this.of(namespace) + change;
    if (count > 0) this.#byNamespace.set(namespace, count);
    else this.#byNamespace.delete(namespace);
    this.total += change;
  }
}

export class CertificateTable implements StatePart {
  /** The key of the ACME account. */
  account: SealedKey | undefined;
  readonly #records = new Map<string, CertificateRecord>();
  /** Only `put` and `delete` change the records, so every replica has the same counts. */
  admitted = new HostCounts();
  /** Certificates that are out of use but still valid, oldest first. */
  retired: RetiredCertificate[] = [];

  get records(): ReadonlyMap<string, CertificateRecord> {
    return this.#records;
  }

  put(record: CertificateRecord): void {
    this.#uncount(record.host);
    this.#records.set(record.host, record);
    if (record.isAdmitted) this.admitted.add(record.namespace, 1);
  }

  delete(host: string): void {
    this.#uncount(host);
    this.#records.delete(host);
  }

  #uncount(host: string): void {
    const record = this.#records.get(host);
    if (record?.isAdmitted) this.admitted.add(record.namespace, -1);
  }

  toJSON() {
    return { account: this.account, records: [...this.records.values()], retired: this.retired };
  }

  restore(stored: unknown): void {
    const table = stored as ReturnType<CertificateTable['toJSON']> | undefined;
    this.account = table?.account;
    this.#records.clear();
    this.admitted = new HostCounts();
    for (const record of table?.records ?? []) this.put(record);
    this.retired = table?.retired ?? [];
  }
}

export function issuerOf(state: OrchestratorState): IssuerSpec {
  // The cast is safe: the spec was parsed when it was applied.
  return (state.resource(ISSUER, ISSUER_NAME)?.spec as IssuerSpec | undefined) ?? DEFAULT_ISSUER;
}

/** Whether certificates are ordered for the host. */
export function isManaged({ isAdmitted, unusedSinceMs }: CertificateRecord): boolean {
  return isAdmitted && unusedSinceMs === undefined;
}
