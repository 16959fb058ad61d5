/**
 * Unseals the secrets of instances on the node that runs them. Assignments contain them only in
 * sealed form, even on disk. The plaintext exists only while an instance is being started or its
 * files are being changed.
 */
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { contentsOf, type SecretValues, type UsedSecrets } from '../../core/model/spec/secrets.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import type { InstanceSecrets } from '../../ports/runtime.ts';
import type { SecretFiles } from '../../ports/secret-files.ts';
import { openTexts } from './sealed-texts.ts';

export interface SecretOpenerComponents {
  /** Unseals a string that was sealed to this node's key, and throws for any other string. */
  readonly open: (sealed: string) => string;
  readonly files: SecretFiles;
}

/** The part of an assignment that holds its sealed secrets. */
export interface SecretUser {
  readonly spec: Pick<ServiceSpec, 'sealed'>;
}

export class SecretOpener {
  readonly #components: SecretOpenerComponents;

  constructor(components: SecretOpenerComponents) {
    this.#components = components;
  }

  /** Unseals the instance's secrets, or returns undefined if it has none. */
  open({ id, spec: { sealed, variant } }: Assignment): InstanceSecrets | undefined {
    if (sealed === undefined) return undefined;
    const { files: secretFiles } = this.#components;
    const contents = contentsOf(sealed.used, this.#open(sealed), variant);
    return {
      ...contents,
      writeFiles: (owner) => secretFiles.write(id, contents.files, owner),
      createFolder: () => secretFiles.createFolder(id),
    };
  }

  /** All secret values in these assignments, or null if some cannot be unsealed. */
  valuesOf(assignments: readonly SecretUser[]): readonly string[] | null {
    const used = assignments.flatMap(({ spec }) => spec.sealed ?? []);
    try {
      return used.flatMap((sealed) => this.#open(sealed)).flatMap((one) => Object.values(one));
    } catch (error) {
      if (error instanceof CodedError) return null;
      throw error;
    }
  }

  /** Removes the secret files of all instances except those listed. Called after a restart. */
  keepFilesOf(instances: readonly string[]): void {
    this.#components.files.keepOnly(new Set(instances));
  }

  removeFiles(instance: string): void {
    this.#components.files.remove(instance);
  }

  #open({ texts, used }: UsedSecrets): SecretValues[] {
    const values = this.#openTexts(texts);
    const lost = used.slice(values.length).map(({ name }) => name);
    if (lost.length > 0)
      throw new CodedError(
        'conflict',
        `the orchestrator could not deliver the secret ${lost.join(', ')}; apply it again, or check the orchestrator's log`,
      );
    return values;
  }

  /**
   * Unseals `texts`. A failure is reported to the parent as a refusal, so that the parent assigns
   * the instance again with secrets sealed to the current key.
   */
  #openTexts(texts: readonly string[]): SecretValues[] {
    try {
      return openTexts(texts, this.#components.open);
    } catch (cause) {
      throw new CodedError(
        'node_unsuitable',
        "the instance's secrets were sealed for a different node key",
        [],
        cause,
      );
    }
  }
}
