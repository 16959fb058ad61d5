/**
 * Encrypts the passwords of repositories in the format of `openssl enc -aes-256-cbc -pbkdf2 -a -A`.
 * That format has no authentication, so the salt is a MAC of the password and of the copy that it
 * belongs to. A peer could otherwise present another application's password as part of one of its
 * own copies, and have the orchestrator decrypt it.
 */
import { createCipheriv, createDecipheriv, createHmac, pbkdf2, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { CodedError } from '../../../../core/model/errors.ts';
import type { CopyHeader } from '../../core/copies/messages.ts';

const MAGIC = Buffer.from('Salted__');
/** The default of openssl. The key is random, so more iterations would add nothing. */
const ITERATIONS = 10_000;
const PASSWORD_BYTES = 64;

export async function sealPassword(key: string, copy: CopyHeader): Promise<CopyHeader> {
  if (!/^[0-9a-f]{64}$/.test(copy.password))
    throw new CodedError('invalid_request', 'the password of the repository');
  const salt = saltOf(key, copy);
  const cipher = createCipheriv('aes-256-cbc', ...(await deriveKeyAndIv(key, salt)));
  const sealed = Buffer.concat([MAGIC, salt, cipher.update(copy.password), cipher.final()]);
  return { ...copy, password: sealed.toString('base64') };
}

export async function openPassword(key: string, copy: CopyHeader): Promise<CopyHeader> {
  // The padding is ignored, so that there is no padding oracle.
  const sealed = Buffer.concat([Buffer.from(copy.password, 'base64')], 16 + PASSWORD_BYTES);
  const salt = sealed.subarray(MAGIC.length, 16);
  const decipher = createDecipheriv('aes-256-cbc', ...(await deriveKeyAndIv(key, salt)));
  const password = decipher.setAutoPadding(false).update(sealed.subarray(16)).toString();
  const opened = { ...copy, password };
  if (timingSafeEqual(salt, saltOf(key, opened))) return opened;
  throw new CodedError('wrong_backup_key', `snapshot ${copy.id.slice(0, 8)}`);
}

function saltOf(key: string, { id, list, password, repository, snapshot }: CopyHeader): Buffer {
  const { application, createdAtMs, hostFolders, volumes } = snapshot ?? {};
  const fields = [
    password,
    id,
    repository,
    list.sha256,
    application,
    createdAtMs,
    volumes,
    hostFolders,
  ];
  return createHmac('sha256', `salt ${key}`).update(JSON.stringify(fields)).digest().subarray(0, 8);
}

async function deriveKeyAndIv(key: string, salt: Buffer): Promise<[Buffer, Buffer]> {
  const bytes = await promisify(pbkdf2)(key, salt, ITERATIONS, 48, 'sha256');
  return [bytes.subarray(0, 32), bytes.subarray(32)];
}
