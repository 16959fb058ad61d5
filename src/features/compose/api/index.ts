/** Converts the source of a per-site project before the application is applied. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { listHostPermissions } from '../../../core/orchestrator/access/host-requests.ts';
import { applicationKind } from '../../../services/applications/core/kind.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';

export interface ProjectExpander {
  /** `pending` will be applied along with the application. Rejects with a CodedError. */
  expand(
    application: Resource<ApplicationSpec>,
    hostPermissions: readonly Permission[],
    pending: readonly ClientRequest[],
  ): Promise<ApplicationSpec>;
}

export function createComposeApi(expander: ProjectExpander): ApiFeature {
  return {
    addRoutes: () => undefined,
    expandResource(user, resource, all) {
      // The cast is safe, because the manifest was parsed with the schema of its kind.
      const application = resource as Resource<ApplicationSpec>;
      if (resource.kind !== applicationKind.kind || !application.spec.source) return null;
      const scope = scopeOfName(resource.metadata.name);
      user.require(applicationKind.permissions.write, scope);
      return expander
        .expand(application, listHostPermissions(user.principal, scope), findInputs(user, all))
        .then((spec) => ({ ...resource, spec }));
    },
  };
}

/** The requests for the manifests that supply values, labels and secrets. */
function findInputs(user: UserBackend, all: readonly Resource[]): ClientRequest[] {
  return all.flatMap(({ kind: name, metadata, spec }) => {
    const kind = ['Site', 'ValueSet', 'Secret'].includes(name) ? kindNamed(name) : undefined;
    return kind?.applyRequest(user.seal(kind, { ...metadata, spec })) ?? [];
  });
}
