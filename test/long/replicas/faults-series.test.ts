/** More rounds of each fault of a replica. */
import '../../faults/replicas-faults.test.ts';
