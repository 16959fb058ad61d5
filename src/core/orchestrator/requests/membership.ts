/** The requests about children, replicas and tokens. */

import { revokeSite } from '../../../services/sites/core/revoke-site.ts';
import { revokeUser } from '../../kinds/user/rules.ts';
import { isConfirmed } from '../../model/messages/label-claims.ts';
import { FIRST_PROTOCOL_VERSION } from '../../model/protocol-version.ts';
import type { ClientRequest, RevocationRequest } from '../../model/requests.ts';
import { describeIssuer } from '../../model/views/describe-token.ts';
import { applyRevocation } from '../access/revoke.ts';
import { createToken } from '../access/token-requests.ts';
import { tokenView } from '../access/token-views.ts';
import {
  cordonChild,
  drainChild,
  expectRestart,
  labelNode,
  registerChild,
  removeChild,
  setNodeLink,
  setReportInterval,
} from '../children/child-requests.ts';
import { moveReplica, registerReplica, setReplicaRole } from '../state/apply-replicas.ts';
import type { OrchestratorState } from '../state/state.ts';
import type { AuditedAction, RequestDefinitions, RequiredPermission } from './definition.ts';
import { needsSystemWrite, notAudited } from './definition.ts';

const needsNodesWrite = (): RequiredPermission[] => [['nodes.write']];
/**
 * Requires no fixed permission. `Backend.refuseEscalation` checks these requests instead, because
 * the permissions depend on the token's role.
 */
const dependsOnToken = (): RequiredPermission[] => [];

export const MEMBERSHIP_REQUESTS = {
  cordonChild: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child, cordoned }) => ofChild(child, cordoned ? 'cordon' : 'uncordon'),
    quota: null,
    createsIn: null,
    apply: cordonChild,
  },
  setReportInterval: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child }) => ofChild(child, 'set-report-interval'),
    quota: null,
    createsIn: null,
    apply: setReportInterval,
  },
  setNodeLink: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child }) => ofChild(child, 'set-link'),
    quota: null,
    createsIn: null,
    apply: setNodeLink,
  },
  drainChild: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child, draining }) => ofChild(child, draining ? 'drain' : 'end-drain'),
    quota: null,
    createsIn: null,
    apply: drainChild,
  },
  // Every upgrade depends on this request, so it must never be held back.
  expectRestart: {
    since: FIRST_PROTOCOL_VERSION,
    needs: needsNodesWrite,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: expectRestart,
  },
  labelNode: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ confirm, node }) => ({
      ...ofChild(node, 'label'),
      read(state) {
        const { confirmedLabels = [], labels } = state.children.get(node) ?? {};
        const confirmed = confirm?.map((claim) => [claim, isConfirmed(confirmedLabels, claim)]);
        return {
          labels: { ...labels },
          ...(confirmed && { confirmed: Object.fromEntries(confirmed) }),
        };
      },
    }),
    quota: null,
    createsIn: null,
    apply: labelNode,
  },
  removeChild: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child }) => ofChild(child, 'delete'),
    quota: null,
    createsIn: null,
    apply: removeChild,
  },
  revokeSite: {
    since: 1,
    needs: needsNodesWrite,
    audit: ({ child }) => ofChild(child, 'revoke'),
    quota: null,
    createsIn: null,
    apply: revokeSite,
  },
  registerChild: {
    since: 1,
    needs: needsSystemWrite,
    audit: ({ kind, name }) => ({ ...ofChild(name, 'join'), details: { kind } }),
    quota: null,
    createsIn: null,
    apply: registerChild,
  },
  registerReplica: {
    since: 1,
    needs: needsSystemWrite,
    audit: ({ name, role }) => ({ action: 'join', subject: `replica/${name}`, details: { role } }),
    quota: null,
    createsIn: null,
    apply: registerReplica,
  },
  setReplicaRole: {
    since: 1,
    needs: needsSystemWrite,
    audit: ({ name, role }) => ({ subject: `replica/${name}`, details: { role } }),
    quota: null,
    createsIn: null,
    apply: setReplicaRole,
  },
  // Replicas announce their protocol version with this request, so it must never be held back.
  moveReplica: {
    since: FIRST_PROTOCOL_VERSION,
    needs: needsSystemWrite,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: moveReplica,
  },
  createToken: {
    since: 1,
    needs: dependsOnToken,
    audit: ({ expiresAtMs, id, name, role, user, uses }) => ({
      action: 'create',
      subject: `token/${id}`,
      details: {
        role,
        ...(name !== undefined && { name }),
        ...(user !== undefined && { user }),
        uses,
        expiresAtMs,
      },
    }),
    quota: null,
    createsIn: null,
    apply: createToken,
  },
  revokeToken: {
    since: 1,
    needs: dependsOnToken,
    audit: (request) => auditRevocation(request, 'revoke', `token/${request.id}`),
    quota: null,
    createsIn: null,
    apply: applyRevocation,
  },
  revokeUser: {
    since: 1,
    needs: () => [['users.write']],
    audit: (request) => auditRevocation(request, 'delete', `user/${request.name}`),
    quota: null,
    createsIn: null,
    apply: revokeUser,
  },
} satisfies Partial<RequestDefinitions<ClientRequest>>;

/** Lists the tokens that have ended or changed their issuer. Entries of 0.1.0 have no `by`. */
function auditRevocation(
  request: RevocationRequest,
  action: string,
  subject: string,
): AuditedAction {
  const read = ({ tokens }: OrchestratorState) => ({
    tokens: Object.fromEntries(
      [...tokens].map(([id, token]) => [id, `issuer: ${describeIssuer(tokenView(token))}`]),
    ),
  });
  return request.by ? { action, subject, read } : { action, subject };
}

/**
 * Builds the audit action for a request about a child. The subject is `node/NAME` even for a
 * cluster, because the kind of a removed child is unknown.
 */
function ofChild(name: string, action: string): AuditedAction {
  return { action, subject: `node/${name}` };
}
