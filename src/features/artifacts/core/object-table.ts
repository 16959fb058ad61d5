/**
 * The objects of an orchestrator, by key.
 *
 *  - artifacts/unique-object-versions: No version is used twice, also if an object is deleted and
 *    set again. So a client that sets it only at version N never overwrites a change that it has
 *    not seen.
 */

import { remember } from '../../../core/base/collections/remember.ts';
import { namespaceOfKey } from '../../../core/base/namespaces.ts';
import { matchesPattern, type ObjectValue, type ObjectView } from '../../../core/model/object.ts';
import type { StatePart } from '../../../core/orchestrator/state/state.ts';
import { artifactLimits } from './limits.ts';

interface StoredObjects {
  readonly lastVersion: number;
  readonly objects: readonly ObjectView[];
  readonly writers?: readonly (readonly [key: string, site: string])[];
}

export class ObjectTable implements StatePart {
  readonly #objects = new Map<string, ObjectView>();
  /** The total size of the objects in each namespace. */
  readonly #bytes = new Map<string, number>();
  /** For the outputs of tasks: the path of the site that has produced the object. */
  readonly #writers = new Map<string, string>();
  /** The objects that have a time to live. */
  readonly #expiring = new Map<string, ObjectView>();
  /** See `takeExpiringHashes`. Not part of the replicated state. */
  readonly #expiringHashes = new Map<string, true>();
  #lastVersion = 0;

  get size(): number {
    return this.#objects.size;
  }

  get(key: string): ObjectView | undefined {
    return this.#objects.get(key);
  }

  /** Like `get`, for a log entry: an object that has expired by the entry's time is left out. */
  getAt(key: string, atMs: number): ObjectView | undefined {
    const object = this.get(key);
    return object && atMs < object.updatedAtMs + (object.ttlMs ?? Infinity) ? object : undefined;
  }

  expiring(): Iterable<ObjectView> {
    return this.#expiring.values();
  }

  /** Also for the inputs and outputs of tasks, whose objects may be at another orchestrator. */
  noteExpiring(hash: string): void {
    remember(this.#expiringHashes, hash, true, artifactLimits.knownBlobs);
  }

  /** The contents that objects with a time to live have had since the last call. */
  takeExpiringHashes(): string[] {
    const hashes = [...this.#expiringHashes.keys()];
    this.#expiringHashes.clear();
    return hashes;
  }

  all(): Iterable<ObjectView> {
    return this.#objects.values();
  }

  /** The objects that match `pattern` and come after the key `after`, in alphabetical order. */
  matching(pattern: string, after = ''): ObjectView[] {
    return [...this.#objects.values()]
      .filter(({ key }) => key > after && matchesPattern(pattern, key))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  bytesIn(namespace: string): number {
    return this.#bytes.get(namespace) ?? 0;
  }

  /**
   * Returns how many bytes these values would add to the namespace. If a key appears twice, the
   * larger value is used.
   */
  growthIn(namespace: string, values: readonly ObjectValue[]): number {
    const sizes = new Map<string, number>();
    for (const { bytes, key } of values)
      if (namespaceOfKey(key) === namespace) sizes.set(key, Math.max(bytes, sizes.get(key) ?? 0));
    return [...sizes].reduce((sum, [key, bytes]) => sum + bytes - (this.get(key)?.bytes ?? 0), 0);
  }

  set(
    { bytes, key, sha256, sharedWith = this.get(key)?.sharedWith, ttl }: ObjectValue,
    updatedAtMs: number,
  ): void {
    this.#lastVersion += 1;
    const object: ObjectView = { key, sha256, bytes, version: this.#lastVersion, updatedAtMs };
    if (sharedWith?.length) object.sharedWith = sharedWith;
    if (ttl !== undefined) object.ttlMs = ttl;
    this.#put(object);
  }

  /** Whether setting the value would change nothing. A time to live always starts anew. */
  has({ key, sha256, ttl }: ObjectValue): boolean {
    const present = this.get(key);
    return present?.sha256 === sha256 && present.ttlMs === undefined && ttl === undefined;
  }

  #put(object: ObjectView): void {
    const { bytes, key, sha256, ttlMs } = object;
    this.#count(key, bytes);
    this.#objects.set(key, object);
    this.#expiring.delete(key);
    if (ttlMs === undefined) return;
    this.#expiring.set(key, object);
    this.noteExpiring(sha256);
  }

  writerOf(key: string): string | undefined {
    return this.#writers.get(key);
  }

  noteWriter(key: string, site: string): void {
    this.#writers.set(key, site);
  }

  skipNumbers(count: number): void {
    this.#lastVersion += count;
  }

  delete(key: string): void {
    this.#count(key, 0);
    this.#objects.delete(key);
    this.#expiring.delete(key);
    this.#writers.delete(key);
  }

  /**
   * Updates the namespace's total for an object whose size is about to become `bytes`. Must be
   * called before the object changes.
   */
  #count(key: string, bytes: number): void {
    const namespace = namespaceOfKey(key);
    const all = this.bytesIn(namespace) + bytes - (this.get(key)?.bytes ?? 0);
    if (all === 0) this.#bytes.delete(namespace);
    else this.#bytes.set(namespace, all);
  }

  toJSON(): StoredObjects {
    const writers = this.#writers.size > 0 && { writers: [...this.#writers] };
    return { lastVersion: this.#lastVersion, objects: [...this.#objects.values()], ...writers };
  }

  restore(stored: StoredObjects = new ObjectTable().toJSON()): void {
    this.#objects.clear();
    this.#expiring.clear();
    this.#bytes.clear();
    this.#writers.clear();
    for (const [key, site] of stored.writers ?? []) this.#writers.set(key, site);
    this.#lastVersion = stored.lastVersion;
    for (const object of stored.objects) this.#put(object);
  }
}
