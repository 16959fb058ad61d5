/** Custom kinds on a replica. The validator is loaded for the first request that needs it. */

import { ok } from '../../../core/base/result.ts';
import { DEFINITION_KIND } from '../../../core/kinds/custom/schema.ts';
import { isCustomKind } from '../../../core/kinds/registry.ts';
import type { RequestHooks } from '../../../drivers/orchestrator/request-checker.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';

export const customKindHooks = {
  async prepareRequest(request, context) {
    if (request.type !== 'applyResource' || !context) return ok(request);
    if (request.kind !== DEFINITION_KIND && !isCustomKind(request.kind)) return ok(request);
    const { checkDefinition, checkResource } = await import('./check-request.ts');
    return (request.kind === DEFINITION_KIND ? checkDefinition : checkResource)(request, context);
  },
} satisfies RequestHooks;

export const customKindsOnReplica: ReplicaFeature = { create: () => customKindHooks };
