// SPDX-License-Identifier: Apache-2.0
import { h } from '../dom.js';

const shapes = {
  cluster: ['M4 4h6v6H4z', 'M14 4h6v6h-6z', 'M4 14h6v6H4z', 'M14 14h6v6h-6z'],
  services: ['M12 3l9 5-9 5-9-5z', 'M3 12.5l9 5 9-5', 'M3 17l9 5 9-5'],
  stacks: ['M4 8l8-4 8 4v8l-8 4-8-4z', 'M4 8l8 4 8-4', 'M12 12v8'],
  nodes: ['M4 5h16v5H4z', 'M4 14h16v5H4z', 'M8 7.5h.01', 'M8 16.5h.01'],
  events: ['M4 6h16', 'M4 12h16', 'M4 18h10'],
  clock: ['M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18z', 'M12 7v5l3 2'],
  key: ['M8 11a4 4 0 1 0 0 8a4 4 0 0 0 0-8z', 'M11 12l9-8', 'M17 7l3 3'],
  find: ['M11 4a7 7 0 1 0 0 14a7 7 0 0 0 0-14z', 'M16.5 16.5L21 21'],
  theme: ['M12 3a9 9 0 1 0 9 9a7 7 0 0 1-9-9z'],
  close: ['M6 6l12 12', 'M18 6L6 18'],
  warning: ['M12 4L2.5 20h19z', 'M12 10v4.5', 'M12 17.5h.01'],
};

/** Renders an icon. It has no label, so its parent needs one. */
export const icon = (name) => h('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, shapes[name].map((d) => h('path', { d })));

/** Renders the Swarm logo: three nodes in a hexagon. */
export const logo = () => h('svg', { viewBox: '0 0 24 24', 'aria-hidden': 'true' },
  h('path', { d: 'M12 1l9.5 5.5v11L12 23l-9.5-5.5v-11z' }),
  h('path', { d: 'M12 5.2a2.2 2.2 0 1 1 0 4.4a2.2 2.2 0 0 1 0-4.4zM7.4 12.6a2.2 2.2 0 1 1 0 4.4a2.2 2.2 0 0 1 0-4.4zM16.6 12.6a2.2 2.2 0 1 1 0 4.4a2.2 2.2 0 0 1 0-4.4z' }));
