/**
 * The configs and secrets that this node gets as files. They are also saved in a document, with the
 * secrets sealed, so that the node has them after a reboot without its orchestrator.
 */
import * as z from 'zod/mini';
import { isEqual } from '../../core/base/equal.ts';
import { tolerant } from '../../core/model/compatibility.ts';
import { CodedError } from '../../core/model/errors.ts';
import { reportedReason } from '../../core/model/messages/messages.ts';
import {
  type ContentsOrders,
  type ContentsReport,
  type NodeContents,
  nodeContentsSchema,
} from '../../core/model/messages/node-contents.ts';
import { type PlaceValues, withNodeValues } from '../../core/model/spec/templates.ts';
import type { NodeFiles } from '../../ports/node-files.ts';
import type { Store } from '../../ports/store.ts';
import type { Retries } from '../retries.ts';
import { openTexts } from '../secrets/sealed-texts.ts';
import { type DocumentComponents, readOrDiscardCopy } from './damaged-documents.ts';

const DOCUMENT = 'contents.json';
const storedSchema = tolerant(z.array(nodeContentsSchema));

export interface NodeContentsSupport {
  /**
   * The store for the saved contents. It stays the same for the node's whole life, even while the
   * node works in a formed cluster.
   */
  readonly store: Store;
  readonly files: NodeFiles;
}

export interface NodeContentsComponents extends NodeContentsSupport, DocumentComponents {
  readonly retries: Retries;
  readonly node: PlaceValues;
  /** Unseals a string that was sealed to this node's key, and throws for any other string. */
  readonly open: (sealed: string) => string;
  readonly changed: (reports: readonly ContentsReport[]) => void;
  readonly failed: (error: Error) => void;
}

export class NodeContentsDriver {
  readonly #components: NodeContentsComponents;
  readonly #wanted = new Map<string, NodeContents>();
  /** The contents saved in the document. Only these have files. */
  #stored: readonly NodeContents[] = [];
  #isDue = false;
  #working: Promise<void> | null = null;

  constructor(components: NodeContentsComponents) {
    this.#components = components;
  }

  async restore(): Promise<void> {
    const parse = (text: string) => storedSchema.parse(JSON.parse(text));
    const stored = await readOrDiscardCopy(this.#components, DOCUMENT, parse);
    if (stored === null) return;
    this.#stored = stored;
    for (const one of stored) this.#wanted.set(one.id, one);
    // Write the files again, because secrets are kept in memory and a reboot loses them.
    await this.#write().catch(() => this.refresh());
  }

  received({ set, unset }: ContentsOrders): void {
    for (const id of unset) this.#wanted.delete(id);
    for (const one of set) this.#wanted.set(one.id, one);
    this.refresh();
  }

  /**
   * Rewrites the files in the background. Also called when the node's labels change, because the
   * files can contain them.
   */
  refresh(): void {
    this.#isDue = true;
    this.#working ??= this.#writeUntilDone();
  }

  /** Must be called after the retries have stopped. */
  async close(): Promise<void> {
    await this.#working;
  }

  async #writeUntilDone(): Promise<void> {
    const { failed, retries } = this.#components;
    try {
      while (this.#isDue) await retries.untilDone('writing configs', () => this.#write());
    } catch (error) {
      failed(error as Error);
    }
    this.#working = null;
  }

  /** Saves the wanted contents and writes their files. Rejects only if a retry may help. */
  async #write(): Promise<void> {
    this.#isDue = false;
    const { changed, files, store } = this.#components;
    const wanted = [...this.#wanted.values()];
    for (const { id } of this.#stored) if (!this.#wanted.has(id)) await files.remove(id);
    if (!isEqual(wanted, this.#stored))
      await store.write(DOCUMENT, new TextEncoder().encode(JSON.stringify(wanted)));
    this.#stored = wanted;
    const reports: ContentsReport[] = [];
    let failure: unknown = null;
    for (const one of wanted) {
      const values = this.#valuesOf(one);
      if (values === null) continue;
      let { problem } = values;
      try {
        if (problem === '') await files.write(one.id, values.texts);
      } catch (error) {
        problem = reportedReason(error instanceof Error ? error.message : String(error));
        const isPermanent = error instanceof CodedError && error.code === 'node_unsuitable';
        if (!isPermanent) failure ??= error;
      }
      const { digest, id } = one;
      reports.push(
        problem === ''
          ? { id, digest, ready: 1, lacking: 0, examples: [] }
          : { id, digest, ready: 0, lacking: 1, examples: [{ node: '', reason: problem }] },
      );
    }
    changed(reports);
    if (failure !== null) throw failure;
  }

  /**
   * Returns the values of a config or secret, or null if they are sealed to a different key. In
   * that case the parent resends them in the next session.
   */
  #valuesOf({ data, sealed }: NodeContents): {
    readonly texts: Readonly<Record<string, string>>;
    readonly problem: string;
  } | null {
    const { node, open } = this.#components;
    if (sealed)
      try {
        const [texts] = openTexts(sealed, open);
        return texts ? { texts, problem: '' } : null;
      } catch {
        return null;
      }
    const { missing, spec } = withNodeValues({ env: data, files: [] }, node);
    // The hint has a placeholder, because the node does not know its path from the root, such as
    // ulm/n2.
    const how = 'tendril node label NODE KEY=VALUE';
    return { texts: spec.env, problem: missing === null ? '' : `has no ${missing}: ${how}` };
  }
}
