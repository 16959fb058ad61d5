/**
 * The copies of snapshots outside the node that took them. All methods reject with a CodedError.
 */
import type { CopyDestination } from '../../../core/model/spec/volume.ts';
import type { CopyGrant } from '../core/copies/child-access.ts';
import type { ListedSnapshot, SnapshotCopy, VolumeSnapshot } from '../core/snapshot.ts';

export interface CopyTransfer {
  /** The restic repository on this node. */
  readonly directory: string;
  readonly signal: AbortSignal;
  /** Set for an upload that counts against the allowance of default copies. */
  readonly allowance?: { readonly monthlyBudget?: number | undefined } | undefined;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

export interface OpenedCopy extends SnapshotCopy {
  /** Whether another site took the snapshot. The node must not keep its repository. */
  readonly isForeign: boolean;
  readonly location: CopyDestination;
  /**
   * Durably adds the files that the directory lacks or that are damaged there: packs first, then
   * indexes, then the snapshot. Continues an earlier attempt. Rejects with `snapshot_damaged` if
   * no copy has an intact version of a file.
   */
  download(transfer: CopyTransfer): Promise<void>;
}

/** What a node does with copies. */
export interface SnapshotCopies {
  /**
   * Sends the files that the destination lacks, and resolves once the copy is durable, with the
   * number of orchestrators that have passed it on. Continues an earlier attempt. Rejects with
   * `snapshot_damaged` if a local file does not match its name.
   */
  upload(to: CopyDestination, copy: SnapshotCopy, transfer: CopyTransfer): Promise<number>;
  /** Sends packs to the store before their snapshot is complete, so that `upload` skips them. */
  sendAhead(
    packs: Pick<VolumeSnapshot, 'application' | 'repository'> & Pick<SnapshotCopy, 'files'>,
    transfer: CopyTransfer,
  ): Promise<void>;
  /** Finds the nearest copy. Rejects with `not_found` if this node may read none. */
  open(application: string, id: string, signal: AbortSignal): Promise<OpenedCopy>;
  /**
   * Has the destination read all files of its copy, without sending them. Resolves to false if the
   * copy is absent or damaged, in which case the next `upload` repairs it.
   */
  check(
    to: CopyDestination,
    application: string,
    id: string,
    signal: AbortSignal,
  ): Promise<boolean>;
  /** Lists the copies from this node's site. */
  readonly list: CopyCatalog['list'];
  /** The same number as from `upload`, or null if the store does not list the copy. */
  findStored(application: string, id: string, signal: AbortSignal): Promise<number | null>;
}

/** What an orchestrator knows about copies. Applications have this orchestrator's names. */
export interface CopyCatalog {
  /**
   * The copies in this orchestrator's store and on its own nodes, and the copies that a store above
   * has from this orchestrator's part of the tree. `problems` names what could not be listed.
   */
  list(
    application: string,
    signal: AbortSignal,
  ): Promise<{ readonly items: readonly ListedSnapshot[]; readonly problems: readonly string[] }>;
  /** Lets a child download a snapshot for a restore that has been authorised. */
  grant(grant: CopyGrant): void;
}
