// SPDX-License-Identifier: Apache-2.0
import { fromLeader } from '../details.js';
import { h } from '../dom.js';
import { nameOf } from '../model/jobs.js';
import { heading, loaded } from '../parts/basics.js';
import { causeTable, pager } from '../parts/jobs.js';

/** Renders failed and retrying jobs of one or all kinds, grouped by cause. */
export function failuresView(query) {
  const title = query.work ? `Failures of ${nameOf(query.work)}` : 'Failures';
  return {
    title,
    section: 'failures',
    content: [
      heading({ title, words: 'Jobs whose errors differ only in values, such as ids and addresses, are one group. Each shows its newest error.' }),
      h('div', { class: 'panel work' }, loaded(fromLeader('causes', { work: query.work, page: query.page }),
        ({ rows, next }) => [causeTable(rows, { hasKind: true }), pager(query, next)])),
    ],
  };
}
