/**
 * Decides what happens to a machine that polls with an enrolment token (ADR 0099).
 *
 *  - enrolment/serial-works-once: A serial number approves one machine, for a Site that has not
 *    joined, until the Site's deadline.
 *  - enrolment/waiting-writes-nothing: Machines cause a log entry only for the first claimant of a
 *    declared serial number and for its first rival.
 */
import { hasExpired } from '../../../core/model/token.ts';
import { checkToken, timeForToken } from '../../../core/orchestrator/children/admission.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { findSiteBySerial } from '../../sites/core/declared-sites.ts';
import { type Approval, shortenMachineId } from './schema.ts';
import { EnrolmentTable, findClaim } from './state.ts';

const DAY_MS = 86_400_000;

type EnrolmentDecision =
  | { readonly do: 'join'; readonly approval: Approval }
  | { readonly do: 'wait'; readonly reason: string; readonly isFirstRival?: boolean }
  | { readonly do: 'claim' | 'contest'; readonly site: string };

export function decideEnrolment(
  state: OrchestratorState,
  { machine, serial }: { readonly machine: string; readonly serial: string | undefined },
  nowMs: number,
): EnrolmentDecision {
  const approval = findApproval(state, machine, nowMs);
  if (approval) return { do: 'join', approval };
  const site = findSiteBySerial(state, serial);
  if (!site?.spec.enrol) return { do: 'wait', reason: '' };
  const claim = findClaim(state, site.name);
  if (claim?.machine === machine)
    return { do: 'wait', reason: `its approval as ${site.name} has expired or was revoked` };
  if (claim?.rival?.serial === serial)
    return {
      do: 'wait',
      reason: `another machine is already ${site.name}`,
      isFirstRival: claim?.rival?.machine === machine,
    };
  if (claim || state.children.has(site.name)) return { do: 'contest', site: site.name };
  const deadline = { expiresAtMs: Date.parse(site.spec.enrol.until) + DAY_MS };
  return hasExpired(deadline, timeForToken(state, deadline, nowMs))
    ? { do: 'wait', reason: `the deadline of ${site.name} has passed` }
    : { do: 'claim', site: site.name };
}

function findApproval(state: OrchestratorState, machine: string, nowMs: number) {
  // A used token still counts, because the machine may have lost power while it joined.
  const token = checkToken(state.tokens.get(shortenMachineId(machine)), machine, nowMs);
  if (!token.ok || token.value.name === undefined)
    return state.part(EnrolmentTable).referrals.get(machine);
  const { name, role } = token.value;
  return { name, kind: role === 'cluster' ? 'cluster' : 'node' } satisfies Approval;
}
