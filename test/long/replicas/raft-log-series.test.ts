/** More kills of a log with Raft. */
import '../../conformance/raft-log.test.ts';
