/**
 * References to blobs. A blob is a sequence of bytes that is named by its hash (ADR 0034). A folder
 * is a blob, too: the list of its files.
 */

import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../base/length-checks.ts';
import { limits } from '../../base/limits/limits.ts';
import { parseJson } from '../../base/parse-json.ts';
import { CodedError } from '../errors.ts';
import { parseBounded } from '../validation.ts';
import { fileAccessOf, ownerIdSchema } from './fields.ts';
import { pathSchema } from './paths.ts';

export const HASH_PATTERN = /^[0-9a-f]{64}$/;
export const hashSchema = z.string().check(z.regex(HASH_PATTERN, 'expected a SHA-256 hash in hex'));
export const blobBytesSchema = z.int().check(z.minimum(0), z.maximum(limits.blobBytes));

/** The contents of a `kind: Artifact`. */
export const blobReferenceSchema = z.strictObject({
  sha256: hashSchema,
  bytes: blobBytesSchema,
  /** Whether the blob is the list of the files in a folder. */
  folder: z._default(z.boolean(), false),
});
export type BlobReference = z.output<typeof blobReferenceSchema>;

/** A client that uploads a blob. */
export interface BlobSender {
  readonly name: string;
  /** Whether the client may learn that the blob is already stored, and so skip the upload. */
  readonly maySkip: boolean;
}

/** A reference to a blob that holds a single file rather than a folder. */
export const fileBlobSchema = z.strictObject({ sha256: hashSchema, bytes: blobBytesSchema });
export type FileBlob = z.output<typeof fileBlobSchema>;

const storedAccessFields = {
  mode: z.optional(z.int().check(z.minimum(0), z.maximum(0o777))),
  uid: z.optional(ownerIdSchema),
  gid: z.optional(ownerIdSchema),
};

/** An artifact as an instance receives it. Only the orchestrator writes this. */
export const instanceBlobSchema = z.strictObject({
  ...blobReferenceSchema.shape,
  /** The name of the artifact, for display. */
  name: z.string(),
  path: z.string(),
  /** If set, only nodes that run this variant need the blob. */
  variant: z.optional(z.string()),
  /** The blob is not mounted, but fills the volume at `path`. */
  isSeed: z.optional(z.literal(true)),
  /** For a task's input: what was left of the object's time to live when the run was submitted. */
  expiresInMs: z.optional(z.number()),
  ...storedAccessFields,
});
export type InstanceBlob = z.output<typeof instanceBlobSchema>;

/** The path of the entry that has the mode and the owner of the listed folder itself. */
export const TOP_FOLDER = '.';

export const linkTargetSchema = boundedString(limits.linkTargetLength).check(z.regex(/^[^\0]+$/));

const entrySchema = z
  .object({
    path: z.union([z.literal(TOP_FOLDER), pathSchema('entry')]),
    sha256: hashSchema,
    bytes: blobBytesSchema,
    /**
     * A folder that is empty, or has a mode or an owner. It names the empty blob, so that it is
     * sent like an empty file.
     */
    isFolder: z.optional(z.literal(true)),
    /**
     * The target of a symbolic link. It names the blob of the folder's file that it leads to, for
     * uses that have no links, or else the empty blob.
     */
    link: z.optional(linkTargetSchema),
    ...storedAccessFields,
  })
  .check(z.refine(({ isFolder, link, path }) => (isFolder ? !link : path !== TOP_FOLDER)));

const folderSchema = z.object({
  files: z.array(entrySchema).check(maxItems(limits.artifactFiles)),
});
export type FolderFile = z.output<typeof folderSchema>['files'][number];

/** Encodes a folder as a blob. The same files always produce the same blob. */
export function writeFolder(files: readonly FolderFile[]): string {
  const sorted = files
    .map(({ path, sha256, bytes, isFolder, link, ...file }) => {
      return { path, sha256, bytes, isFolder, link, ...fileAccessOf(file) };
    })
    .sort((a, b) => (a.path < b.path ? -1 : 1));
  return JSON.stringify({ files: sorted });
}

/**
 * Decodes a folder blob into its list of files. Throws `artifact_damaged` if the blob is invalid.
 */
export function readFolder(text: string): readonly FolderFile[] {
  const folder = parseBounded(folderSchema, parseJson(text));
  if (!folder.success) throw new CodedError('artifact_damaged', 'its list of files is not valid');
  return folder.data.files;
}

/** The entries of a list that are not folders. */
export function withoutFolders(files: readonly FolderFile[]): FolderFile[] {
  return files.filter(({ isFolder }) => !isFolder);
}

/** The entries of a list that are neither folders nor links. */
export function plainFilesOf(files: readonly FolderFile[]): FolderFile[] {
  return files.filter(({ isFolder, link }) => !isFolder && link === undefined);
}

/** The paths of all subfolders, each after its parent. Throws `too_large` above the limits. */
export function subfoldersOf(files: readonly FolderFile[]): ReadonlySet<string> {
  const folders = new Set<string>();
  for (const file of files) {
    if (file.path === TOP_FOLDER) continue;
    const path = file.isFolder ? `${file.path}/` : file.path;
    for (let at = path.indexOf('/'), depth = 1; at >= 0; at = path.indexOf('/', at + 1)) {
      if (depth++ > limits.artifactDepth)
        throw new CodedError(
          'too_large',
          `the artifact's subfolders nest more than ${limits.artifactDepth} deep`,
        );
      folders.add(path.slice(0, at));
    }
    if (folders.size > limits.artifactFolders)
      throw new CodedError(
        'too_large',
        `the artifact has more than ${limits.artifactFolders} subfolders`,
      );
  }
  return folders;
}

/**
 * The disk space that a file of this size takes: whole blocks, and one block even if it is empty.
 */
export function diskBytesOf(bytes: number, blockBytes: number = limits.blockBytes): number {
  return Math.max(1, Math.ceil(bytes / blockBytes)) * blockBytes;
}

/** The disk space that a folder with these files takes, including its subfolders. */
export function diskBytesOfFolder(files: readonly FolderFile[]): number {
  const folderBytes = subfoldersOf(files).size * limits.blockBytes;
  return withoutFolders(files).reduce((sum, { bytes }) => sum + diskBytesOf(bytes), folderBytes);
}

export function blobOf({ sha256, bytes }: FileBlob): BlobReference {
  return { sha256, bytes, folder: false };
}

/** Extracts the blob reference from the spec of an artifact, dropping the other fields. */
export function contentsOf({ sha256, bytes, folder }: BlobReference): BlobReference {
  return { sha256, bytes, folder };
}
