# Waits until the managers see this node as READY, and reads its state.
- name: Wait until the node is READY
  ansible.builtin.command: swarmctl node inspect {{ inventory_hostname }} --format json
  delegate_to: "{{ swarm_manager }}"
  register: swarm_node
  changed_when: false
  failed_when: false
  until: >-
    (swarm_node.rc == 0 and swarm_state.status.state | default('') == 'READY'
    and (swarm_state.spec.desiredRole | default('WORKER') == 'WORKER' or swarm_state.managerStatus.reachability | default('') == 'REACHABLE'))
    or ('not found' in swarm_node.stderr and swarm_node.attempts > 15)
  retries: 90
  delay: 2

- name: Fail if the node does not belong to this cluster
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} is a node of another cluster, or was removed from this one. To add it, first run these commands on it:
      systemctl stop swarmd; swarmd leave --force @/etc/swarmd/options
  when: "'not found' in swarm_node.stderr"

- name: Fail if the node is not READY, or the manager is not reachable
  ansible.builtin.fail:
    msg: >-
      The managers do not see {{ inventory_hostname }} as READY and REACHABLE.
      {{ swarm_state.status.message | default(swarm_node.stderr, true) }} For details, run 'journalctl -u swarmd' on this machine.
  when: >-
    swarm_state.status.state | default('') != 'READY'
    or (swarm_state.spec.desiredRole | default('WORKER') == 'MANAGER' and swarm_state.managerStatus.reachability | default('') != 'REACHABLE')
