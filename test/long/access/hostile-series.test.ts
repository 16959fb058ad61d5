/** Hostile clients for longer, and more of them. */
import '../../security/hostile.test.ts';
