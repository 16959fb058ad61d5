/** The requests that delete volumes, adopt them, or accept the loss of their data. */

import { scopeOfVolume } from '../../core/access/scopes.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import {
  notAudited,
  type RequestDefinitions,
  type RequiredPermission,
} from '../../core/orchestrator/requests/definition.ts';
import { acceptVolumeLoss, adoptVolume } from './data-decisions.ts';
import { beginVolumeDeletion, deleteVolume } from './volume-requests.ts';

const needs = ({ owner }: { readonly owner: string }): RequiredPermission[] => [
  ['services.write', scopeOfVolume(owner)],
];

export const VOLUME_REQUESTS = {
  beginVolumeDeletion: {
    since: 1,
    needs,
    audit: ({ child, name, owner }) => ({
      action: 'delete',
      subject: `volume/${owner}/${name}`,
      details: { node: child },
    }),
    quota: null,
    createsIn: null,
    apply: beginVolumeDeletion,
  },
  // `beginVolumeDeletion` has already written the audit record.
  deleteVolume: {
    since: 1,
    needs,
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply: deleteVolume,
  },
  acceptVolumeLoss: {
    since: 1,
    needs,
    audit: ({ child, name, owner }) => ({
      action: 'accept-loss',
      subject: `volume/${owner}/${name}`,
      details: child === undefined ? {} : { node: child },
    }),
    quota: null,
    createsIn: null,
    apply: acceptVolumeLoss,
  },
  adoptVolume: {
    since: 2,
    needs: ({ from }) => needs({ owner: from }),
    audit: ({ child, from, to }) => ({
      action: 'adopt',
      subject: `volume/${to}`,
      details: { from, ...(child !== undefined && { node: child }) },
    }),
    quota: null,
    createsIn: null,
    apply: adoptVolume,
  },
} satisfies Partial<RequestDefinitions<ClientRequest>>;
