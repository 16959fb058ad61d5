/**
 * Writes into a program what is decided at the moment when it is applied. A stored spec keeps these
 * decisions through restarts, rollbacks and upgrades, and a preview shows when they change.
 *
 *  - guards/sender-decides: `confined` depends only on the rights of the authenticated sender.
 */

import type { ApplicationSpec } from '../../../services/applications/core/schema.ts';
import { isAllowed, type Principal } from '../../access/principal.ts';
import { scopeOfName } from '../../access/scopes.ts';
import { hasOwnNetwork } from '../../model/spec/container.ts';
import { LOOPBACK_ONLY } from '../../model/spec/fields.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import { plainSpecsOf } from '../../model/spec/variants.ts';
import type { Resource } from '../kind.ts';

/** What the specs of services and tasks have in common. */
interface ProgramFields {
  readonly runtime?: string | undefined;
  readonly variants?: readonly { readonly runtime: string }[];
  readonly confined?: true | undefined;
}

/** Completes a Service, a Task, or the members of an Application. */
export function completePrograms(resource: Resource, sender: Principal): Resource {
  // The casts are safe, because each spec was parsed with the schema of its kind.
  const { kind, metadata, spec } = resource;
  if (kind === 'Application') {
    const application = spec as ApplicationSpec;
    const resources = application.resources.map((one) => completePrograms(one, sender));
    return { ...resource, spec: { ...application, resources } };
  }
  if (kind !== 'Service' && kind !== 'Task') return resource;
  const program = kind === 'Service' ? closePorts(spec as ServiceSpec) : (spec as ProgramFields);
  return { ...resource, spec: withSender(program, sender, metadata.name) };
}

/**
 * Binds a container's ports to loopback, unless the spec shows that they are meant for other
 * machines. `publish` leads to the first TCP port. Connections through `uses` arrive on loopback.
 */
function closePorts(spec: ServiceSpec): ServiceSpec {
  if (spec.selfOrganising || !plainSpecsOf(spec).some(hasOwnNetwork)) return spec;
  const published =
    spec.publish.length > 0 && spec.ports.find(({ protocol }) => protocol === 'tcp');
  const ports = spec.ports.map((port) =>
    port === published || (port.hostPort ?? port.reach ?? port.hostAddress) !== undefined
      ? port
      : { ...port, hostAddress: LOOPBACK_ONLY },
  );
  return { ...spec, ports };
}

/** `name` is the full name of the service or the task. */
export function withSender<Spec extends ProgramFields>(
  spec: Spec,
  sender: Principal,
  name: string,
): Spec {
  const hasContainer = (spec.variants ?? [spec]).some(({ runtime }) => runtime === 'container');
  // A user who may start a privileged container is root on the node anyway.
  if (hasContainer && !isAllowed(sender, 'host.privileged', scopeOfName(name)))
    return { ...spec, confined: true };
  const { confined: _, ...rest } = spec;
  return rest as Spec; // the field is optional
}
