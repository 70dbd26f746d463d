# Makes the machines of the inventory one cluster. If you change the inventory, run this playbook again: it adds and removes nodes, and changes
# roles, labels, options and versions. Without a change, it does nothing.

- name: Check the inventory
  hosts: managers:workers:removed
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Fail if the run is limited to some machines
      ansible.builtin.fail:
        msg: Run this playbook without --limit because it needs the cluster's managers.
      when: ansible_limit is defined

    - name: Fail if a machine is in several groups
      ansible.builtin.fail:
        msg: "{{ inventory_hostname }} is in {{ swarm_groups | join(' and ') }}. Keep only one of these lines."
      vars:
        swarm_groups: "{{ group_names | intersect(['managers', 'workers', 'removed']) }}"
      when: swarm_groups | length > 1

    - name: Fail if the labels are malformed
      ansible.builtin.fail:
        msg: "The labels of {{ inventory_hostname }} need names and values: swarm_labels: {disk: ssd}"
      when: swarm_labels is not mapping

- name: Find the reachable machines
  hosts: managers:workers
  gather_facts: false
  ignore_unreachable: true
  tasks:
    - name: Connect to the machine
      ansible.builtin.ping:
      register: swarm_connection

    - name: Record the reachable machines
      ansible.builtin.group_by:
        key: swarm_online
      changed_when: false
      when: not swarm_connection.unreachable | default(false)

    - name: Fail if no manager responds
      ansible.builtin.fail:
        msg: No machine in the 'managers' group is responding. Start one, then run this playbook again.
      run_once: true
      when: groups.managers | intersect(groups.swarm_online | default([])) | length == 0

- name: Find the nodes to remove
  hosts: removed
  gather_facts: false
  ignore_unreachable: true
  become: true
  tasks:
    - name: Find the node
      ansible.builtin.import_tasks: tasks/find.yml

- name: Install Swarm
  hosts: managers:workers:&swarm_online
  become: true
  any_errors_fatal: true
  tasks:
    - name: Find the node
      ansible.builtin.import_tasks: tasks/find.yml

    - name: Install a Docker Engine
      ansible.builtin.apt:
        name: "{{ swarm_engine }}"
        update_cache: true
        cache_valid_time: 86400
      when: swarm_executor == 'docker' and swarm_engine != ''

    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ swarm_package }}"
        dest: /var/cache/swarmd.deb
        mode: '0644'

    - name: Install the package on new machines
      ansible.builtin.apt:
        deb: /var/cache/swarmd.deb
      when: not swarm_certificate.stat.exists

    # Existing nodes change later one at a time.
    - name: Compare the versions of existing nodes
      ansible.builtin.apt:
        deb: /var/cache/swarmd.deb
      check_mode: true
      register: swarm_new_version
      when: swarm_certificate.stat.exists

    - name: Compare the options of existing nodes
      ansible.builtin.template:
        src: options.j2
        dest: /etc/swarmd/options
        mode: '0600'
      check_mode: true
      register: swarm_new_options
      when: swarm_certificate.stat.exists

    - name: Record the nodes that need a restart
      ansible.builtin.group_by:
        key: swarm_outdated
      changed_when: false
      when: swarm_new_version is changed or swarm_new_options is changed

- name: Create the cluster
  hosts: managers:&swarm_online
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Fail if the cluster exists, but no manager responds
      ansible.builtin.fail:
        msg: >-
          The cluster exists, but no manager responds{{ ': ' + swarm_response.stderr if swarm_response.stderr | default('') else '' }}.
          Start the managers, then run this playbook again. If most of them are lost, see docs/guides/backup.md.
      when: groups.swarm_nodes is defined and groups.swarm_ready_managers is not defined

    - name: Fail if an offline machine might already host the cluster
      ansible.builtin.fail:
        msg: "{{ swarm_missing | join(', ') }} is not responding. Start it first because it may already be the cluster's manager."
      vars:
        swarm_missing: "{{ groups.managers | difference(groups.swarm_online) }}"
      when: groups.swarm_nodes is not defined and swarm_missing | length > 0

    - name: Create the cluster
      ansible.builtin.include_tasks: tasks/start.yml
      when: groups.swarm_nodes is not defined and inventory_hostname == groups.managers[0]

- name: Add managers one at a time
  hosts: managers:&swarm_online
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Join the cluster
      ansible.builtin.include_tasks: tasks/join.yml
      when: inventory_hostname not in groups.swarm_nodes

- name: Add workers
  hosts: workers:&swarm_online
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Join the cluster
      ansible.builtin.include_tasks: tasks/join.yml
      when: inventory_hostname not in groups.swarm_nodes

# The tasks of a node continue while it restarts. With three managers, the cluster accepts changes all the time.
- name: Upgrade and restart nodes one at a time
  hosts: swarm_outdated
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    # Only the new version knows its options.
    - name: Write the options
      ansible.builtin.template:
        src: options.j2
        dest: /etc/swarmd/options
        mode: '0600'
        validate: "{{ 'test -e %s' if swarm_new_version is changed else 'swarmd --check @%s' }}"

    - name: Install the package, which restarts the node
      ansible.builtin.apt:
        deb: /var/cache/swarmd.deb

    # After a failed start, systemd tries again and again. Only another restart shows the reason.
    - name: Start the node with its new version or options
      ansible.builtin.import_tasks: tasks/run.yml
      vars:
        swarm_target: restarted

    - name: Wait for the node
      ansible.builtin.import_tasks: tasks/wait.yml

- name: Set roles and labels
  hosts: managers:workers:&swarm_online
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Wait for the node
      ansible.builtin.import_tasks: tasks/wait.yml

    - name: Promote the node to a manager
      ansible.builtin.command: swarmctl node promote {{ inventory_hostname }}
      delegate_to: "{{ swarm_manager }}"
      when: swarm_role == 'manager' and swarm_state.spec.desiredRole | default('WORKER') == 'WORKER'

    - name: Wait until the manager is reachable
      ansible.builtin.command: swarmctl node inspect {{ inventory_hostname }} --format json
      delegate_to: "{{ swarm_manager }}"
      register: swarm_promoted
      changed_when: false
      until: >-
        swarm_promoted.rc == 0
        and (swarm_promoted.stdout | from_json).managerStatus.reachability | default('') == 'REACHABLE'
      retries: 90
      delay: 2
      when: swarm_role == 'manager'

    - name: Record the manager
      ansible.builtin.group_by:
        key: swarm_ready_managers
      changed_when: false
      when: swarm_role == 'manager'

    - name: Demote the node to a worker
      ansible.builtin.command: swarmctl node demote {{ inventory_hostname }}
      delegate_to: "{{ swarm_manager }}"
      when: swarm_role == 'worker' and swarm_state.spec.desiredRole | default('WORKER') == 'MANAGER'

    - name: Set the labels
      ansible.builtin.command:
        cmd: >-
          swarmctl node update {{ inventory_hostname }}
          {% for label in labels %} --label {{ label | quote }}{% else %} --label ''{% endfor %}
      delegate_to: "{{ swarm_manager }}"
      vars:
        stored: "{{ swarm_state.spec.annotations.labels | default({}) }}"
        # The managers add this label to a node that was started with --reserved-for.
        reservation: "{{ stored | dict2items | selectattr('key', 'eq', 'swarm.ext.v1.reserved') | list | items2dict }}"
        labels: "{{ (reservation | combine(swarm_labels)).items() | map('join', '=') | sort }}"
        current: "{{ stored.items() | map('join', '=') | sort }}"
      when: labels != current

- name: Remove nodes one at a time
  hosts: removed
  gather_facts: false
  ignore_unreachable: true
  become: true
  serial: 1
  vars:
    swarm_is_listed: "{{ inventory_hostname in swarm_list.stdout | from_json | map(attribute='description.hostname', default='') | list }}"
  tasks:
    - name: Remove the node
      ansible.builtin.import_tasks: tasks/remove.yml

- name: List the machines that did not respond
  hosts: managers:workers:!swarm_online
  gather_facts: false
  tasks:
    - name: Remind the user
      ansible.builtin.fail:
        msg: "{{ inventory_hostname }} did not respond, so nothing was changed on it. Run this playbook again when it is back online."
