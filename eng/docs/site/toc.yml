- name: Documentation
  href: docs/
  topicHref: docs/README.md
- name: API
  href: api/
- name: Samples
  href: samples/README.md
- name: Changelog
  href: CHANGELOG.md
