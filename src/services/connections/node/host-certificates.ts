/** The certificates with which this node terminates users' TLS connections. */
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type {
  HostCertificate,
  SecretValues,
  UsedSecrets,
} from '../../../core/model/spec/secrets.ts';
import { openTexts } from '../../../drivers/secrets/sealed-texts.ts';

export class HostCertificates {
  readonly #open: (sealed: string) => string;
  /** Keyed by host. The objects are reused until the secrets change. */
  readonly #known = new WeakMap<UsedSecrets, Map<string, HostCertificate>>();

  /** `open` decrypts a string that was sealed to this node's key. */
  constructor(open: (sealed: string) => string) {
    this.#open = open;
  }

  /** Returns the certificate for `host`, or null if the program terminates TLS itself. */
  find({ spec: { sealed } }: Assignment, host: string): HostCertificate | null {
    if (!sealed?.used.some(({ hosts }) => hosts?.includes(host))) return null;
    const known = this.#known.get(sealed) ?? this.#openAll(sealed);
    this.#known.set(sealed, known);
    return known.get(host) ?? null;
  }

  #openAll({ texts, used }: UsedSecrets): Map<string, HostCertificate> {
    const values: readonly SecretValues[] = openTexts(texts, this.#open);
    return new Map(
      used.flatMap(({ hosts = [] }, index) => {
        const { certificate = '', key = '' } = values[index] ?? {};
        return hosts.map((host) => [host, { certificate, key }] as const);
      }),
    );
  }
}
