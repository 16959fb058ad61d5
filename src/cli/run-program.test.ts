import { expect, test } from 'vitest';
import { programOf } from './run-program.ts';

test('a module that does not exist is not tried as a command on each node', async () => {
  await expect(programOf({ cwd: import.meta.dirname }, ['resize.wasm'])).rejects.toThrow(
    'Not found: file resize.wasm',
  );
});
