/** The suite of the runtime port, with the real QEMU. */
import { afterAll } from 'vitest';
import { runtimeConformance } from '../../conformance/runtime.ts';
import { GuestFiles, vmFixture } from '../../conformance/vm-fixture.ts';

const files = new GuestFiles();
afterAll(() => files.remove());

runtimeConformance('vm', () => vmFixture(files));
