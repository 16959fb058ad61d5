/** More rounds of each fault of a replica. */
import './replicas-faults.test.ts';
