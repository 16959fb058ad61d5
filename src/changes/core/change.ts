/** A change: the requests that a person has sent together, with what that person has agreed to. */

import type { SenderRights } from '../../core/access/principal.ts';
import type { ApplyChange, ClientRequest } from '../../core/model/requests.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../core/orchestrator/views/views.ts';
import type { SiteEffect } from './effects.ts';
import type { ChangePreview } from './schema.ts';

export interface ChangeQuery extends Pick<ApplyChange, 'basis' | 'inactive' | 'parts'> {
  /** The harms that the sender has named. */
  readonly accepted: readonly string[];
  /** The harms that the manifests name. New storage does not wait for the data among them. */
  readonly retired?: readonly string[];
  /** The volumes that the manifests call renamed. Those that already are need no request. */
  readonly renames?: readonly { readonly from: string; readonly to: string }[];
  /** Undefined for an administrator. */
  readonly rights?: SenderRights | undefined;
  /** Shows the orchestrator as each part finds it, and as it was before the first. */
  readonly beforePart?: (at: number, context: ViewContext, before: OrchestratorState) => void;
  /** Receives what is suspicious about a project with the new labels and values. */
  readonly warn?: (application: string, warning: string) => void;
}

export interface PreviewedChange extends Omit<ChangePreview, 'effects'> {
  readonly results: readonly RequestResult[];
  readonly effects: readonly SiteEffect[];
  /** The keys of the services that each part concerns. */
  readonly services: readonly ReadonlySet<string>[];
}

/** The header in which a repeated request names the harms that it accepts. */
export const ACCEPT_HEADER = 'tendril-accept';

const DECLARING: ReadonlySet<ClientRequest['type']> = new Set([
  'applyApplication',
  'applyResource',
  'applyService',
  'deleteResource',
  'labelNode',
  'pinSite',
  'rollbackApplication',
  'rollbackService',
  'steerRollout',
  'unpinSite',
]);

/** Whether the request can do more to a site than it says, and so must be part of a change. */
export function isDeclaring(request: ClientRequest): boolean {
  // A confirmation alone stops nothing (labels/pending-stops-nothing).
  if (request.type === 'labelNode') return Object.keys(request.labels).length > 0;
  return DECLARING.has(request.type);
}
