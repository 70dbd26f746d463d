// SPDX-License-Identifier: Apache-2.0
import { Cluster } from './model/cluster.js';

/** State shared across the page. */
export const app = {
  cluster: new Cluster(),
  /** The viewer's permissions. */
  access: { canChange: false },
  /** The features the cluster uses. */
  features: {},
  /** Whether the live stream is connected and has delivered the state. */
  isConnected: false,
};
