/** A CertificateIssuer, which names the CA for `tls: auto`, and the view of a certificate. */
import * as z from 'zod/mini';
import { boundedString } from '../../../core/base/length-checks.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { hasLogin, parseUrl } from '../../../core/base/urls.ts';
import { labelsSchema } from '../../../core/model/labels.ts';
import { API_VERSION } from '../../../core/model/spec/service.ts';
import { certificateLimits } from './limits.ts';

export const ISSUER = 'CertificateIssuer';
/** The only allowed name, because an orchestrator has one ACME account. */
export const ISSUER_NAME = 'default';

const CHALLENGE_TYPES = ['http-01', 'dns-01'] as const;
export type ChallengeType = (typeof CHALLENGE_TYPES)[number];

export const DEFAULT_ISSUER = {
  directory: 'https://acme-v02.api.letsencrypt.org/directory',
  challenge: 'auto',
  // Let's Encrypt issues 50 new certificates a week for one registered domain.
  hostsPerNamespace: 40,
} as const;

function isDirectory(text: string): boolean {
  const url = parseUrl(text);
  return url?.protocol === 'https:' && !hasLogin(url);
}

const issuerSpecSchema = z.strictObject({
  /** The URL of the CA's ACME directory. */
  directory: z._default(
    boundedString(limits.addressLength).check(
      z.refine(isDirectory, 'expected a URL such as https://ca.example.org/acme/directory'),
    ),
    DEFAULT_ISSUER.directory,
  ),
  /** The contact address of the ACME account. */
  email: z.optional(
    boundedString(limits.addressLength).check(
      z.regex(/^[^\s@,]+@[^\s@,]+$/, 'expected an address such as ops@example.org'),
    ),
  ),
  /** For a private CA: the certificate that verifies its HTTPS server, as PEM. */
  ca: z.optional(
    boundedString(limits.pemBytes).check(
      z.refine(
        (pem) => pem.includes('-----BEGIN CERTIFICATE-----') && !pem.includes('PRIVATE KEY'),
        'expected the contents of a PEM file with certificates, and without a key',
      ),
    ),
  ),
  challenge: z._default(z.enum(['auto', ...CHALLENGE_TYPES]), DEFAULT_ISSUER.challenge),
  hostsPerNamespace: z._default(
    z.int().check(z.minimum(0), z.maximum(certificateLimits.certificateHosts)),
    DEFAULT_ISSUER.hostsPerNamespace,
  ),
});
export type IssuerSpec = z.output<typeof issuerSpecSchema>;

export const issuerSchema = z.strictObject({
  apiVersion: z.literal(API_VERSION),
  kind: z.literal(ISSUER),
  metadata: z.strictObject({
    name: z.literal(ISSUER_NAME, `an orchestrator has one issuer, called ${ISSUER_NAME}`),
    labels: z._default(labelsSchema, {}),
  }),
  spec: issuerSpecSchema,
});

export const issuerViewSchema = z.strictObject({
  name: z.string(),
  labels: labelsSchema,
  createdAtMs: z.number(),
  updatedAtMs: z.number(),
  spec: issuerSpecSchema,
});
export type IssuerView = z.output<typeof issuerViewSchema>;

export const certificateViewSchema = z.strictObject({
  host: z.string(),
  /** The full name of a service that publishes the host, or that last did. */
  service: z.string(),
  /** A certificate stays `valid` while its renewal fails. `unused` ones are about to be deleted. */
  state: z.enum(['pending', 'valid', 'failed', 'expired', 'unused']),
  /** Why the certificate could not be ordered or renewed. May be empty. */
  reason: z.string(),
  /** When the next order is placed. Null if none is planned. */
  nextOrderAtMs: z.nullable(z.number()),
  /** Absent until the CA has issued a certificate. */
  issued: z.optional(
    z.strictObject({
      /** In hex. */
      serial: z.string(),
      directory: z.string(),
      challenge: z.enum(CHALLENGE_TYPES),
      notBeforeMs: z.number(),
      notAfterMs: z.number(),
      /** The sites and regions directly below this orchestrator that may have the key. */
      sites: z.array(z.string()),
    }),
  ),
});
export type CertificateView = z.output<typeof certificateViewSchema>;

export const renewBodySchema = z.strictObject({
  /** Also revokes the host's current and earlier certificates at the CA. */
  revoke: z.optional(z.boolean()),
});
