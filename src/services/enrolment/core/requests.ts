/** The requests that let a waiting machine join. `machine` is the hash of its secret. */

import { must } from '../../../core/base/assert.ts';
import { ok } from '../../../core/base/result.ts';
import type { Issuer } from '../../../core/model/messages/membership.ts';
import { createToken } from '../../../core/orchestrator/access/token-requests.ts';
import { subjectOf } from '../../../core/orchestrator/children/children.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
  type RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declaredChildNames } from '../../values/core/reserved-names.ts';
import { decideEnrolment } from './decide.ts';
import { enrolmentLimits } from './limits.ts';
import {
  changeMachines,
  explainUnapproved,
  type MachineChange,
  NO_MACHINES,
} from './member-machines.ts';
import { type Referral, shortenMachineId } from './schema.ts';
import { EnrolmentTable, findClaim, storeClaim } from './state.ts';

/** A box may be switched off between its approval and its next poll. */
const APPROVAL_TTL_MS = 7 * 86_400_000;
/** Short, so that a claim does not long outlive its enrolment token or its Site's deadline. */
const CLAIM_TTL_MS = 5 * 60_000;

interface ApprovedMachine {
  readonly machine: string;
  readonly name: string;
  readonly role: 'cluster' | 'worker' | 'free';
  readonly by?: Issuer | undefined;
}

/** Absent in entries of protocol 1, and if the machine has waited at another orchestrator. */
interface EnrolledWith {
  readonly tokenId?: string | undefined;
}

export type EnrolmentRequest =
  | ({ readonly type: 'approveMachine' } & ApprovedMachine & EnrolledWith)
  | ({
      readonly type: 'referMachine';
      readonly machine: string;
      readonly referral: Referral;
    } & EnrolledWith)
  | { readonly type: 'recordMachine'; readonly child: string; readonly change: MachineChange }
  | ({
      readonly type: 'claimSerial';
      readonly machine: string;
      readonly serial: string;
      readonly by?: Issuer | undefined;
    } & EnrolledWith);

const common = {
  since: 1,
  // The same permissions as for a site's join token.
  needs: (): RequiredPermission[] => [['nodes.write'], ['objects.read']],
  quota: null,
  createsIn: null,
};

function describeAction(action: string, machine: string, details: object) {
  return { action, subject: `enrolment/${shortenMachineId(machine)}`, details };
}

export const ENROLMENT_REQUESTS: RequestDefinitions<EnrolmentRequest> = {
  approveMachine: {
    ...common,
    audit: ({ machine, name, role }) => describeAction('approve', machine, { name, role }),
    apply(state, request, changes, atMs) {
      for (const [child, { machines }] of state.children) {
        const machine = machines?.unapproved.find(({ id }) => id === request.machine);
        if (!machine) continue;
        if (child !== request.name)
          return refuseRequest(
            'conflict',
            `this machine has the data of ${child}; another name needs an empty data directory`,
          );
        return recordMachine(
          state,
          { child, change: { type: 'approved', machine } },
          changes,
          atMs,
        );
      }
      return approveMachine(state, request, changes, atMs);
    },
  },
  recordMachine: { ...common, needs: needsSystemWrite, audit: notAudited, apply: recordMachine },
  referMachine: {
    ...common,
    audit: ({ machine, referral: { name, parent } }) =>
      describeAction('approve', machine, { name, url: parent.url }),
    apply(state, { machine, referral, tokenId }, _changes, atMs) {
      const { referrals } = state.part(EnrolmentTable);
      const id = shortenMachineId(machine);
      if (state.tokens.has(id)) return refuseApproved(id);
      referrals.set(machine, { ...referral, tokenId, expiresAtMs: atMs + APPROVAL_TTL_MS });
      const [oldest = ''] = referrals.keys();
      if (referrals.size > enrolmentLimits.referrals) referrals.delete(oldest);
      return ok({ effect: 'created', name: id });
    },
  },
  claimSerial: {
    ...common,
    needs: needsSystemWrite,
    audit: ({ machine, serial }) => describeAction('claim', machine, { serial }),
    apply(state, { by, machine, serial, tokenId }, changes, atMs) {
      const decision = decideEnrolment(state, { machine, serial, tokenId }, atMs);
      if (!('site' in decision)) return ok({ effect: 'unchanged', name: serial });
      const name = decision.site;
      if (decision.do === 'claim') {
        const approved = { machine, name, role: 'cluster', by, tokenId } as const;
        const outcome = approveMachine(state, approved, changes, atMs, true);
        if (outcome.ok) return outcome;
        // The claim is spent anyway, or each poll would repeat this entry.
        storeClaim(state, name, { machine });
        const { code, what } = outcome.error;
        changes.event(`cluster/${name}`, `cannot approve its box: ${code}: ${what}`, 'warning');
        return ok({ effect: 'changed', name });
      }
      storeClaim(state, name, { ...findClaim(state, name), rival: { machine, serial } });
      changes.event(`cluster/${name}`, 'a second machine claims its serial number', 'warning');
      return ok({ effect: 'changed', name });
    },
  },
};

function approveMachine(
  state: OrchestratorState,
  { by, machine, name, role, tokenId }: ApprovedMachine & EnrolledWith,
  changes: Changes,
  atMs: number,
  isBySerial = false,
): RequestResult {
  const id = shortenMachineId(machine);
  const earlier = state.tokens.get(id);
  const expiresAtMs = atMs + (isBySerial ? CLAIM_TTL_MS : APPROVAL_TTL_MS);
  const enrolledWith = tokenId ?? earlier?.enrolment?.tokenId;
  const enrolment = enrolledWith === undefined ? undefined : { tokenId: enrolledWith, isBySerial };
  if (earlier?.secretHash === machine && earlier.name === name && earlier.role === role) {
    state.tokens.set(id, { ...earlier, enrolment, expiresAtMs, isExpired: undefined });
    return ok({ effect: 'changed', name: id });
  }
  if (earlier) return refuseApproved(id);
  const member = state.children.get(name)?.record;
  const isSite = role === 'cluster';
  if (isSite && member?.kind === 'cluster' && !member.isRevoked)
    return refuseRequest('conflict', `${name} has a box; run tendril site replace ${name} first`);
  if ((member && !(isSite && member.isRevoked)) || name === state.name || replicaNamed(state, name))
    return refuseRequest('name_taken', name);
  if (!isSite && declaredChildNames(state).has(name))
    return refuseRequest('name_reserved', `${name} is declared as a site`);
  const terms = { id, secretHash: machine, name, role, uses: 1, expiresAtMs, by };
  const created = createToken(state, { type: 'createToken', ...terms }, changes, atMs);
  if (!created.ok) return created;
  if (enrolment) state.tokens.set(id, { ...must(state.tokens.get(id), 'a token'), enrolment });
  // An earlier claimant that has not joined yet must not take the name first.
  for (const token of state.tokens.values())
    if (token.name === name && token.id !== id) state.tokens.delete(token.id);
  state.part(EnrolmentTable).referrals.delete(machine);
  storeClaim(state, name, { machine });
  return created;
}

function recordMachine(
  state: OrchestratorState,
  { change, child }: { readonly child: string; readonly change: MachineChange },
  changes: Changes,
  atMs: number,
): RequestResult {
  const member = state.children.get(child);
  const before = member?.machines ?? NO_MACHINES;
  const after = changeMachines(before, change, atMs);
  if (!member || member.record.isRevoked || !after) return ok({ effect: 'unchanged', name: child });
  member.machines = after;
  changes.changedChildren.add(child);
  for (const machine of after.unapproved)
    if (!before.unapproved.includes(machine))
      changes.event(subjectOf(member), explainUnapproved(after, machine), 'warning');
  if (change.type === 'approved')
    changes.event(subjectOf(member), `approved the machine at ${change.machine.address}`);
  return ok({ effect: 'changed', name: child });
}

function refuseApproved(id: string): RequestResult {
  return refuseRequest(
    'conflict',
    `${id} has another approval; run tendril token revoke ${id} first`,
  );
}
