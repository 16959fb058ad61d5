/** More rounds of random faults among replicas. */
import '../../faults/replicas-chaos.test.ts';
