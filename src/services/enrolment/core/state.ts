/** The replicated state of enrolment. Approvals are not here, because they are join tokens. */

import type { StateQueries } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { declaredSite, declaredSites } from '../../sites/core/declared-sites.ts';
import { explainUnapproved, NO_MACHINES } from './member-machines.ts';
import { type Referral, shortenMachineId, type WaitingMachine } from './schema.ts';

interface SiteClaim {
  /** Distinguishes the Site from a later one with the same name. */
  readonly declaredAtMs: number;
  /** The machine that was approved. Absent if the site has joined with an ordinary token. */
  readonly machine?: string | undefined;
  /** The first other machine that has presented the Site's serial number. */
  readonly rival?: { readonly machine: string; readonly serial: string };
}

interface ReferralTerms {
  readonly expiresAtMs: number;
  /** The machine's enrolment token, if it is known. */
  readonly tokenId?: string | undefined;
}

export class EnrolmentTable implements StatePart {
  /** By the name of the Site. */
  claims = new Map<string, SiteClaim>();
  /** By the id of the machine, oldest first. */
  referrals = new Map<string, Referral & ReferralTerms>();

  toJSON() {
    return { claims: [...this.claims], referrals: [...this.referrals] };
  }

  restore(stored: unknown): void {
    const table = stored as ReturnType<EnrolmentTable['toJSON']> | undefined;
    this.claims = new Map(table?.claims);
    this.referrals = new Map(table?.referrals);
  }
}

export function findClaim(state: OrchestratorState, site: string): SiteClaim | undefined {
  const claim = state.part(EnrolmentTable).claims.get(site);
  return claim?.declaredAtMs === declaredSite(state, site)?.createdAtMs ? claim : undefined;
}

/** Does nothing for a site that is not declared. Also drops the claims of deleted Sites. */
export function storeClaim(
  state: OrchestratorState,
  site: string,
  claim: Omit<SiteClaim, 'declaredAtMs'>,
): void {
  const { claims } = state.part(EnrolmentTable);
  for (const name of claims.keys()) if (!findClaim(state, name)) claims.delete(name);
  const declared = declaredSite(state, site);
  if (declared) claims.set(site, { ...claim, declaredAtMs: declared.createdAtMs });
}

export const enrolmentQueries: StateQueries = {
  contestedSites: (state) =>
    [...state.part(EnrolmentTable).claims].flatMap(([name, { rival }]) =>
      rival &&
      findClaim(state, name) &&
      rival.serial === declaredSite(state, name)?.spec.enrol?.serial
        ? { name, reason: `see tendril describe enrolment ${shortenMachineId(rival.machine)}` }
        : [],
    ),
};

/** Call this when a site is removed, since a thief of its box knows the serial number. */
export function spendSerial(state: OrchestratorState, site: string): void {
  if (declaredSite(state, site)?.spec.enrol && !findClaim(state, site)) storeClaim(state, site, {});
}

/** The enrolment tokens that approve no serial number. */
export function listDisarmed({ tokens }: OrchestratorState): string[] {
  return [...tokens.values()].flatMap(({ claimsNoSerial, id }) => (claimsNoSerial ? id : []));
}

/** The Sites with a serial number that have no box. */
export function listExpectedSites(state: OrchestratorState): string[] {
  return declaredSites(state).flatMap(({ name, spec }) =>
    spec.enrol && !state.children.has(name) ? name : [],
  );
}

/** The moved and refused machines of all members, as entries of the waiting list. */
export function listUnapproved(state: OrchestratorState): WaitingMachine[] {
  return [...state.children].flatMap(([member, { machines = NO_MACHINES }]) =>
    machines.unapproved.map((machine) => {
      const { refusedFor: _, uid: __, ...listed } = machine;
      const reason = `${member}: ${explainUnapproved(machines, machine)}`;
      return { ...listed, hostname: member, tokenId: '', member, reason };
    }),
  );
}
