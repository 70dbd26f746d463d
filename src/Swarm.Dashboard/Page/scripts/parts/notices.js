// SPDX-License-Identifier: Apache-2.0
import { h } from '../dom.js';
import { dateTime, sentence, span } from '../format.js';
import { refresh } from '../refresh.js';
import { to } from '../router.js';

const maxNotices = 5;
let showsAll = false;

/** Shows what needs attention. */
export function notices(found) {
  if (found.length === 0) return null;
  const shown = showsAll ? found : found.slice(0, maxNotices);
  const showAll = () => {
    showsAll = true;
    refresh();
  };
  return h('section', { key: 'notices', 'aria-labelledby': 'notices-title' },
    h('h2', { id: 'notices-title', class: 'hidden-text' }, 'Needs attention'),
    h('ul', { class: 'notices' }, shown.map((notice) => h('li', { key: `${notice.type} ${notice.id}`, class: notice.kind },
      h('a', { href: to(notice.type, notice.id) }, notice.name),
      h('span', null, notice.text)))),
    found.length > shown.length && h('button', { type: 'button', class: 'plain', onclick: showAll }, `Show ${found.length - shown.length} more`));
}

/** Warns that the page is stale. The age is outside the alert, so that screen readers don't announce it every second. */
export const staleNotice = ({ problem, currentAt }) => problem && h('p', { key: 'stale', class: 'panel error stale-notice' },
  h('span', { role: 'alert' }, h('strong', null, 'This data is stale. '), sentence(problem)),
  currentAt && [' ', h('time', { datetime: new Date(currentAt).toISOString(), title: dateTime(currentAt) },
    `Last updated ${span(Date.now() - new Date(currentAt))} ago.`)]);
