// SPDX-License-Identifier: Apache-2.0
// The stack list and details pages. A stack is just a name in its objects' labels.

import { app } from '../app.js';
import { polled } from '../details.js';
import { h } from '../dom.js';
import { count, number } from '../format.js';
import { progressText } from '../model/states.js';
import { findStacks, severityOf } from '../model/summary.js';
import { addresses, cpuUsage, empty, heading, loaded, memoryUsage, panel, progressBar, stateOf, subtabs, taskCount } from '../parts/basics.js';
import { table } from '../parts/table.js';
import { to } from '../router.js';
import { changeTable } from './changes.js';
import { stackObjects } from './objects.js';
import { serviceTable } from './services.js';

const path = { title: 'Stacks', address: '#/stacks' };

const columns = [
  { title: 'Name', sort: (stack) => stack.name, cell: (stack) => h('a', { href: to('stacks', stack.name) }, stack.name) },
  { title: 'State', sort: (stack) => severityOf(stack.state), cell: (stack) => stateOf(stack.state) },
  {
    title: 'Tasks', descending: true,
    sort: (stack) => stack.desired, cell: (stack) => h('span', { class: 'measure' }, progressBar(stack), taskCount(stack)),
  },
  { title: 'Hosts and ports', cell: (stack) => addresses(stack.services) },
  { title: 'Services', number: true, descending: true, sort: (stack) => stack.services.length, cell: (stack) => number(stack.services.length) },
  { title: 'CPU', number: true, descending: true, sort: (stack) => stack.usage?.cpus ?? 0, cell: (stack) => cpuUsage(stack.usage) },
  { title: 'Memory', number: true, descending: true, sort: (stack) => stack.usage?.memoryBytes ?? 0, cell: (stack) => memoryUsage(stack.usage) },
];

/** Renders the stack list. */
export function stacksView() {
  const stacks = findStacks(app.cluster);
  return {
    title: 'Stacks',
    content: [
      heading({ title: 'Stacks', words: stacks.length === 0 ? 'The cluster has no stacks.' : `${count(stacks.length, 'stack')}.` }),
      h('div', { class: 'panel' }, stacks.length === 0
        ? empty('Deploy a Compose file with ', h('code', null, 'swarmctl stack deploy'), '.')
        : table('stacks', 'Stacks', columns, stacks)),
    ],
  };
}

/** Renders the stack page: services and their objects, or changes. Objects can outlive the last service. */
export function stackView([name, tab = '']) {
  const stack = findStacks(app.cluster).find((found) => found.name === name);
  return {
    title: name,
    content: [
      heading({ path, title: name, words: stack ? `${count(stack.services.length, 'service')}. ${progressText(stack)}.` : 'This stack has no services.' }),
      subtabs('Stack sections', ['stacks', name], tab, [['', 'Overview'], ['changes', 'Changes']]),
      tab === 'changes'
        ? panel(null, loaded(polled('changes'), (changes) => changeTable(changes.filter((change) => change.stack === name))))
        : [stack && panel('Services', serviceTable(stack.services.map((service) => ({ ...service, stack: null })))), stackObjects(name)],
    ],
  };
}
