/**
 * Reseals the secrets in a message to a different key, as each orchestrator on the way does
 * (docs/adr/0019-secrets-and-values.md).
 */
import type { DesiredMessage } from '../../core/model/messages/messages.ts';
import type { SecretValues } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { MESSAGE_FEATURES } from '../../features/messages.ts';

type Convert = (text: string) => string;

/** Unseals `texts`, and returns the values of all secrets in order. */
export function openTexts(texts: readonly string[], open: Convert): SecretValues[] {
  return texts.flatMap((text) => JSON.parse(open(text)) as SecretValues[]);
}

export function hasSecrets(message: DesiredMessage): boolean {
  return (
    message.contents?.set.some(isSealed) === true ||
    message.published?.some(({ certificate }) => certificate !== undefined) === true ||
    message.set.some(({ spec }) => isSealed(spec)) ||
    MESSAGE_FEATURES.some(({ specs }) => specs?.of(message).some(isSealed))
  );
}

function isSealed(holder: { readonly sealed?: unknown; readonly siteTable?: unknown }): boolean {
  return holder.sealed !== undefined || holder.siteTable !== undefined;
}

/**
 * Reseals the secrets in a message, reusing the result for instances that have the same secrets. If
 * `open` throws, the affected instances get no sealed values, and their nodes report the error.
 */
export function resealMessage(
  message: DesiredMessage,
  open: Convert,
  seal: Convert,
  onFailure: (error: unknown) => void,
): DesiredMessage {
  const known = new Map<string, string[]>();
  const reseal = (texts: readonly string[]): string[] => {
    const key = texts.join();
    let resealed = known.get(key);
    if (resealed === undefined) {
      try {
        resealed = [seal(JSON.stringify(openTexts(texts, open)))];
      } catch (error) {
        onFailure(error);
        resealed = [];
      }
      known.set(key, resealed);
    }
    return resealed;
  };
  const resealSpec = <Spec extends ServiceSpec>(spec: Spec): Spec => {
    const { sealed, siteTable } = spec;
    if (sealed) return { ...spec, sealed: { ...sealed, texts: reseal(sealed.texts) } };
    if (!siteTable) return spec;
    // Each secret is sealed separately, so that a region can pass on only one of them.
    const items = siteTable.items.map((item) =>
      typeof item === 'string' || item.texts.length === 0
        ? item
        : { ...item, texts: reseal(item.texts) },
    );
    return { ...spec, siteTable: { ...siteTable, items } };
  };
  const set = message.set.map((one) => ({ ...one, spec: resealSpec(one.spec) }));
  const contents = message.contents && {
    ...message.contents,
    set: message.contents.set.map((one) => ({
      ...one,
      sealed: one.sealed && reseal(one.sealed),
    })),
  };
  const published = message.published?.map(({ certificate, ...port }) =>
    certificate
      ? { ...port, certificate: { ...certificate, texts: reseal(certificate.texts) } }
      : port,
  );
  const resealed = { ...message, set, contents, ...(published && { published }) };
  for (const { specs } of MESSAGE_FEATURES)
    Object.assign(resealed, specs?.map(message, resealSpec));
  return resealed;
}
