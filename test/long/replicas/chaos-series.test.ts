/** More rounds of random faults among replicas. */
import './replicas-chaos.test.ts';
