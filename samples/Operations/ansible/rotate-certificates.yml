# Replaces the root certificate of the cluster, the certificates of all nodes, and both join tokens. Tasks and connections continue.
- name: Rotate all certificates
  hosts: managers[0]
  gather_facts: false
  become: true
  tasks:
    - name: Rotate the root CA and wait until all nodes have new certificates
      ansible.builtin.command: swarmctl cluster ca default --rotate --quiet
