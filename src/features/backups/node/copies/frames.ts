/** The bytes of requests, replies and file lists. */

import type * as z from 'zod/mini';
import { parseJson } from '../../../../core/base/parse-json.ts';
import { extensible } from '../../../../core/model/compatibility.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { parseBounded, validate } from '../../../../core/model/validation.ts';
import { isAnchor } from '../../core/copies/layout.ts';
import {
  type CopyCall,
  type CopyFile,
  type CopyReply,
  fileListSchema,
} from '../../core/copies/messages.ts';
import { backupLimits } from '../../core/limits.ts';
import { hashOf } from './files.ts';

/** Passes a request on towards a store. Rejects with a CodedError. */
export type SendCopyCall = (call: CopyCall, signal: AbortSignal) => Promise<CopyReply>;

/** The pieces of a frame, for sending it without a copy of its data. */
export function splitFrame({ data, ...fields }: CopyCall | CopyReply): Uint8Array[] {
  return [Buffer.from(`${JSON.stringify(fields)}\n`), ...(data?.length ? [data] : [])];
}

export function encodeFrame(message: CopyCall | CopyReply): Buffer {
  return Buffer.concat(splitFrame(message));
}

export function decodeFrame<Fields>(
  schema: z.core.$ZodType<Fields>,
  frame: Buffer,
): Fields & { data: Uint8Array } {
  const start = frame.indexOf('\n') + 1;
  const fields = validate(extensible(schema), parseJson(frame.toString('utf8', 0, start)));
  if (!fields.ok) throw new CodedError('invalid_request', 'a message about backups', fields.error);
  return { ...fields.value, data: frame.subarray(start) };
}

export function encodeFileList(files: readonly CopyFile[]): Buffer {
  const sorted = files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const entries = sorted.map(({ bytes, path, sha256 }) => ({
    path,
    bytes,
    ...(isAnchor(path) && { sha256 }),
  }));
  return Buffer.from(JSON.stringify(entries));
}

/** Returns null if the list is damaged or invalid. */
export function decodeFileList(bytes: Buffer, sha256: string): CopyFile[] | null {
  if (hashOf(bytes) !== sha256) return null;
  const entries = parseJson(bytes.toString());
  // Checked first, because the schema would collect an issue for each of a million entries.
  if (!Array.isArray(entries) || entries.length > backupLimits.snapshotFiles) return null;
  return parseBounded(fileListSchema, entries).data ?? null;
}
