/** Shares the limits on published ports among the namespaces (ADR 0042). */

import { takeInTurns } from '../../../core/base/collections/ledger.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { PublishedPort } from '../../../core/model/messages/publication.ts';
import { haveOneOwner, ownerOf } from './share-port.ts';

/** The ports beyond `limits.publishedPorts`. */
export function findExcessPorts(ports: readonly PublishedPort[]): ReadonlySet<PublishedPort> {
  return new Set(findExcess(ports, () => 1, limits.publishedPorts));
}

/** The routes whose certificates and trusted proxies do not fit into the message to their child. */
export function findExcessCertificates(
  ports: readonly PublishedPort[],
): ReadonlySet<PublishedPort> {
  const byChild = new Map<string, PublishedPort[]>();
  for (const port of ports) {
    const [child] = port.at.split('/');
    if (child && bytesOf(port) > 0 && !byChild.get(child)?.push(port)) byChild.set(child, [port]);
  }
  return new Set(
    [...byChild.values()].flatMap((own) => findExcess(own, bytesOf, limits.routeCertificateBytes)),
  );
}

/**
 * Gives each route that arrives without a certificate the stored one of its host, as far as they
 * fit. The parent lacks a certificate while it orders the first one for `tls: auto`, and after a
 * restore, and the site must stay open meanwhile.
 */
export function withKeptCertificates(
  received: readonly PublishedPort[],
  stored: readonly PublishedPort[],
): PublishedPort[] {
  let totalBytes = received.reduce((sum, port) => sum + bytesOf(port), 0);
  return received.map((port) => {
    if (!port.path || port.certificate?.texts.length) return port;
    const earlier = stored.find(
      (one) =>
        one.at === port.at &&
        one.host === port.host &&
        one.certificate?.texts.length &&
        haveOneOwner(one, port),
    );
    if (!earlier?.certificate || totalBytes + bytesOf(earlier) > limits.routeCertificateBytes)
      return port;
    totalBytes += bytesOf(earlier);
    return { ...port, certificate: earlier.certificate };
  });
}

function bytesOf({ certificate, trustedProxies = [] }: PublishedPort): number {
  const texts = [...(certificate?.texts ?? []), ...trustedProxies];
  return texts.reduce((sum, text) => sum + text.length, 0);
}

/**
 * Takes the excess from the end of the namespaces that use the most, so that one team cannot close
 * the ports of another.
 */
function findExcess(
  ports: readonly PublishedPort[],
  sizeOf: (port: PublishedPort) => number,
  budget: number,
): PublishedPort[] {
  let total = 0;
  return takeInTurns(ports, ownerOf, sizeOf).filter((port) => {
    total += sizeOf(port);
    return total > budget;
  });
}
