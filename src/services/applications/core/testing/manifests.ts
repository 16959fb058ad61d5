/** Builds the request for an application as the API does, for tests and simulations. */
import { assert } from '../../../../core/base/assert.ts';
import { namespaceOf, shortName } from '../../../../core/base/namespaces.ts';
import type { Resource } from '../../../../core/kinds/kind.ts';
import { resolveNames } from '../../../../core/kinds/resolve-names.ts';
import type { ClientRequest } from '../../../../core/model/requests.ts';
import type { SecretCipher } from '../../../../core/model/spec/secrets.ts';
import { API_VERSION } from '../../../../core/model/spec/service.ts';
import { applicationKind } from '../kind.ts';
import { type ApplicationSpec, applicationSchema } from '../schema.ts';

/** Specs by name. A name such as `Config/motd` selects a kind, and the others are processes. */
export type MemberSpecs = Readonly<Record<string, object>>;

const CIPHER = { seal: (text: string) => `sealed ${text.length}`, digest: (text: string) => text };

export function applicationManifest(
  name: string,
  members: MemberSpecs,
  spread = false,
  rollout?: object,
): Resource {
  const resources = Object.entries(members).map(([key, own]) => {
    const [member, kind = 'Service'] = key.split('/').reverse();
    const isProgram = kind === 'Service' || kind === 'Task';
    const spec = isProgram ? { runtime: 'process', command: ['serve'], ...own } : own;
    return { apiVersion: API_VERSION, kind, metadata: { name: member }, spec };
  });
  const spec = { spread, resources, rollout };
  return applicationSchema.parse({
    apiVersion: API_VERSION,
    kind: 'Application',
    metadata: { name },
    spec,
  });
}

/** `name` may end in a namespace, as in `shop.team`. */
export function applicationRequest(
  name: string,
  members: MemberSpecs,
  spread = false,
  rollout?: object,
): ClientRequest {
  const manifest = applicationManifest(shortName(name), members, spread, rollout);
  const resolved = resolveNames(manifest, namespaceOf(name));
  assert(resolved.ok, JSON.stringify(resolved));
  const { metadata, spec } = resolved.value as Resource<ApplicationSpec>;
  const declaration = { ...metadata, spec };
  const sealed = applicationKind.seal?.(declaration, CIPHER as SecretCipher);
  return applicationKind.applyRequest(sealed ?? declaration);
}
