# Brings the node into the state swarm_target: started or restarted. If the node does not start, the error contains the end of its log.
- name: Run the node
  block:
    - name: Start the node
      ansible.builtin.service:
        name: swarmd
        state: "{{ swarm_target }}"
        enabled: true
  rescue:
    - name: Read the log
      ansible.builtin.command: journalctl --unit swarmd --lines 5 --output cat --no-pager
      register: swarm_log
      changed_when: false

    - name: Report that the node failed to start
      ansible.builtin.fail:
        msg: "{{ ['The node ' + inventory_hostname + ' failed to start:'] + swarm_log.stdout_lines }}"
