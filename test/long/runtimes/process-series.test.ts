/** The other variants of the process runtime. */
import '../../../src/adapters/native/process.test.ts';
