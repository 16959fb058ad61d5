/** Converts the source of a per-site project before the application is applied. */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import type { ApiFeature } from '../../../api/feature.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { formatBytes } from '../../../core/base/quantity.ts';
import type { Resource } from '../../../core/kinds/kind.ts';
import { kindNamed } from '../../../core/kinds/registry.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { listHostPermissions } from '../../../core/orchestrator/access/host-requests.ts';
import { applicationKind } from '../../../services/applications/core/kind.ts';
import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import { composeLimits } from '../core/limits.ts';

export interface ProjectExpander {
  /** `pending` will be applied along with the application. Rejects with a CodedError. */
  expand(
    application: Resource<ApplicationSpec>,
    hostPermissions: readonly Permission[],
    pending: readonly ClientRequest[],
  ): Promise<ApplicationSpec>;
  /** Resolves when the projects have followed the changes so far, or after a few seconds. */
  catchUp(): Promise<void>;
}

export function createComposeApi(expander: ProjectExpander): ApiFeature {
  /** For each request: the size of its projects so far, once the latest has been converted. */
  const totals = new WeakMap<readonly Resource[], Promise<{ readonly bytes: number }>>();
  return {
    addRoutes: () => undefined,
    // `apply --wait` and `--now` look for the new versions as soon as they have the response.
    async resourcesApplied(resources) {
      if (resources.some(({ kind }) => kind === 'Site' || kind === 'ValueSet'))
        await expander.catchUp();
    },
    expandResource(user, resource, all) {
      // The cast is safe, because the manifest was parsed with the schema of its kind.
      const application = resource as Resource<ApplicationSpec>;
      if (resource.kind !== applicationKind.kind || !application.spec.source) return null;
      const scope = scopeOfName(resource.metadata.name);
      user.require(applicationKind.permissions.write, scope);
      const permissions = listHostPermissions(user.principal, scope);
      // A request's projects take turns, so that the first failure skips all later ones.
      const expanded = (totals.get(all) ?? Promise.resolve({ bytes: 0 })).then(async (before) => {
        const spec = await expander.expand(application, permissions, findInputs(user, all));
        const bytes = before.bytes + jsonSizeOf(spec);
        if (bytes <= composeLimits.composeResultBytes) return { bytes, spec };
        throw new CodedError(
          'too_large',
          `the converted projects exceed ${formatBytes(composeLimits.composeResultBytes)}; apply them one at a time`,
        );
      });
      totals.set(all, expanded);
      return expanded.then(({ spec }) => ({ ...resource, spec }));
    },
  };
}

/** The requests for the manifests that supply values, labels and secrets. */
function findInputs(user: UserBackend, all: readonly Resource[]): ClientRequest[] {
  return all.flatMap((resource) => {
    const { kind: name } = resource;
    const kind = ['Site', 'ValueSet', 'Secret'].includes(name) ? kindNamed(name) : undefined;
    return kind ? user.pendingRequest(kind, resource) : [];
  });
}
