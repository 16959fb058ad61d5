/** The other ways to partition replicas. */
import '../../faults/replicas-partition.test.ts';
