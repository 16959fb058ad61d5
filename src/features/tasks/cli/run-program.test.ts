import { expect, test } from 'vitest';
import { UploadGuard } from '../../../cli/upload-guard.ts';
import { programOf } from './run-program.ts';

test('a module that does not exist is not tried as a command on each node', async () => {
  const shell = { cwd: import.meta.dirname, home: '/nowhere', env: {}, stderr: process.stderr };
  await expect(programOf(shell, await UploadGuard.open(shell), ['resize.wasm'])).rejects.toThrow(
    'Not found: file resize.wasm',
  );
});
