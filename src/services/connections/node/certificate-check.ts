/** Refuses certificates that users of a published host would not accept. */

import { createPrivateKey, X509Certificate } from 'node:crypto';
import type { SealedSecretSpec } from '../../../core/kinds/secret/schema.ts';
import type { ErrorDetail } from '../../../core/model/errors.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import { hasSiteName, hostAtSite } from '../../../core/model/spec/publish.ts';
import type { SecretCipher, SecretValues } from '../../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { HOST_CERTIFICATE_RULES, parseHostCertificate } from '../../../formats/host-keys.ts';
import { providersOf } from '../../reconcile/core/contents.ts';
import type { DeclaredResource, ResourceLister } from '../../values/core/resolver.ts';

export function certificateProblems(
  { publish }: ServiceSpec,
  state: ResourceLister,
  cipher: SecretCipher,
): readonly ErrorDetail[] {
  return publish.flatMap(({ certificate = '', host = '' }, index) => {
    let message: string | null = null;
    for (const { name, spec } of providersOf(state, certificate)) {
      const site = spec.site?.split('/').at(-1);
      message ??= problemOf(name, spec, site ? hostAtSite(host, site) : host, cipher);
    }
    return message ? { field: `spec.publish[${index}].certificate`, message } : [];
  });
}

/**
 * Checks the new content of a secret against the services that publish it. Otherwise, their routes
 * would close at the next restart, which may be weeks later.
 */
export function secretProblems(
  secret: DeclaredResource,
  services: ReadonlyMap<string, ServiceSpec>,
  cipher: SecretCipher,
): readonly ErrorDetail[] {
  return [...services].flatMap(([name, spec]) =>
    certificateProblems(spec, { resourcesOf: () => [secret] }, cipher).map(({ message }) => ({
      field: 'spec.data',
      message: `${message}; service ${name} publishes it, so use another secret for a new host`,
    })),
  );
}

/**
 * Checks that a secret still covers each site's host that its `previous` content covers. A host
 * that it has never covered does not count, so a new site cannot block a renewal.
 */
export function lostHostProblems(
  { name, spec }: DeclaredResource,
  previous: SealedSecretSpec,
  routes: readonly Pick<PublishedPort, 'host' | 'service'>[],
  cipher: SecretCipher,
): readonly ErrorDetail[] {
  for (const { host = '', service } of routes) {
    const problem = problemOf(name, spec as SealedSecretSpec, host, cipher);
    if (problem === null || problemOf(name, previous, host, cipher) !== null) continue;
    const message = `${problem}; service ${service} publishes that host, so add it to the certificate, or give its site a secret of its own first`;
    return [{ field: 'spec.data', message }];
  }
  return [];
}

/** Returns why the certificate is unusable for `host`, or null if it is acceptable. */
function problemOf(
  name: string,
  secret: SealedSecretSpec,
  host: string,
  cipher: SecretCipher,
): string | null {
  const unusable = `secret ${name} needs a certificate and its key, both as PEM (${HOST_CERTIFICATE_RULES})`;
  try {
    if (!keyPairs.has(secret)) keyPairs.set(secret, parseKeyPair(cipher.open(secret.text)));
    const pair = keyPairs.get(secret);
    if (!pair) return unusable;
    const { certificate, isMatching } = pair;
    // The sites of a template change, so each orchestrator checks the hosts that it opens.
    if (!hasSiteName(host) && certificate.checkHost(host) === undefined) {
      const names = certificate.subjectAltName?.match(/(?<=DNS:)[^,]+/g)?.join(', ') ?? 'no host';
      return `secret ${name} is for ${names}, not for ${host}`;
    }
    return isMatching ? null : `the key in secret ${name} belongs to another certificate`;
  } catch {
    return unusable;
  }
}

/** Parsing takes milliseconds, and one request can use a secret in thousands of routes. */
const keyPairs = new WeakMap<SealedSecretSpec, ReturnType<typeof parseKeyPair>>();

function parseKeyPair(json: string) {
  try {
    const [values = {}] = JSON.parse(json) as SecretValues[];
    const { cert: pem, key } = parseHostCertificate(values);
    const certificate = new X509Certificate(pem);
    const isMatching = certificate.checkPrivateKey(createPrivateKey(key));
    return { certificate, isMatching };
  } catch {
    return null;
  }
}
