/** The shop journey with the Compose project. */
import '../../journeys/shops/shops.test.ts';
