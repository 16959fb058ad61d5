/**
 * Decides what happens to a machine that polls with an enrolment token (ADR 0015).
 *
 *  - enrolment/serial-works-once: A serial number approves one machine, for a Site that has not
 *    joined, until the Site's deadline. A backup cannot know which serial numbers were used after
 *    it, so an enrolment token from a backup claims none. Nor does one on a revoked site's card.
 *  - enrolment/waiting-writes-nothing: Only the first claimant of a declared serial number and its
 *    first rival cause log entries.
 */

import { CLOCK_SKEW_MAX_MS } from '../../../core/base/clock-history.ts';
import { hasExpired } from '../../../core/model/token.ts';
import { checkToken, timeForToken } from '../../../core/orchestrator/children/admission.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findSiteBySerial } from '../../sites/core/declared-sites.ts';
import { deadlineMsOf } from '../../sites/core/serial.ts';
import { type Approval, type EnrolRequest, shortenMachineId } from './schema.ts';
import { EnrolmentTable, findClaim } from './state.ts';

type EnrolmentDecision =
  | { readonly do: 'join'; readonly approval: Approval }
  | { readonly do: 'wait'; readonly reason: string; readonly isFirstRival?: boolean }
  | { readonly do: 'claim' | 'contest'; readonly site: string };

interface PollingMachine extends Pick<EnrolRequest, 'formerName' | 'nowMs'> {
  readonly machine: string;
  readonly serial: string | undefined;
  /** The id of its enrolment token. */
  readonly tokenId?: string | undefined;
}

export function decideEnrolment(
  state: OrchestratorState,
  poll: PollingMachine,
  nowMs: number,
): EnrolmentDecision {
  const { formerName, machine, serial, tokenId = '' } = poll;
  const wait = (reason: string) => ({ do: 'wait', reason }) as const;
  const approval = findApproval(state, machine, nowMs);
  if (approval) return { do: 'join', approval };
  if (formerName !== undefined) return wait(`was ${formerName}; check that it is not stolen`);
  // The join would fail, and the machine would renew its claim in the log every few minutes.
  const aheadMs = (poll.nowMs ?? nowMs) - nowMs;
  if (Math.abs(aheadMs) > CLOCK_SKEW_MAX_MS)
    return wait(`its clock is ${aheadMs > 0 ? 'ahead' : 'behind'}; check that it can reach NTP`);
  const site = findSiteBySerial(state, serial);
  if (!site?.spec.enrol) return wait('');
  const { name } = site;
  const claim = findClaim(state, name);
  if (claim?.machine === machine) {
    // The machine may renew a token that has expired, but not one that was revoked.
    if (state.tokens.get(shortenMachineId(machine))?.name !== name)
      return wait(`needs a new approval as ${name}`);
  } else if (claim?.rival && claim.rival.serial === serial) {
    const isFirstRival = claim.rival.machine === machine;
    return { ...wait(`another machine is already ${name}`), isFirstRival };
  } else if (claim || state.children.has(name)) return { do: 'contest', site: name };
  if ([...state.tokens.values()].some((token) => token.name === name && !hasExpired(token, nowMs)))
    return wait(`a join token was created for ${name}`);
  if (state.tokens.get(tokenId)?.claimsNoSerial)
    return wait(
      `its token is disarmed; if it is your box: tendril node approve ${shortenMachineId(machine)} --name ${name}`,
    );
  const deadline = { expiresAtMs: deadlineMsOf(site.spec.enrol) };
  return hasExpired(deadline, timeForToken(state, deadline, nowMs))
    ? wait(`the deadline of ${name} has passed`)
    : { do: 'claim', site: name };
}

function findApproval(state: OrchestratorState, machine: string, nowMs: number) {
  // A used token still counts, because the machine may have lost power while it joined.
  const token = checkToken(state.tokens.get(shortenMachineId(machine)), machine, nowMs);
  if (!token.ok || token.value.name === undefined) {
    const referral = state.part(EnrolmentTable).referrals.get(machine);
    return referral && !hasExpired(referral, nowMs) ? referral : undefined;
  }
  const { name, role } = token.value;
  return { name, kind: role === 'cluster' ? 'cluster' : 'node' } satisfies Approval;
}
