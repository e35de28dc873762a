- name: Check the kind of package
  ansible.builtin.assert:
    that: gatesync_package.endswith(('.deb', '.rpm'))
    fail_msg: gatesync_package must be a .deb or .rpm file on the control machine. `make packages` builds them.
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ gatesync_package }}"
    dest: "{{ gatesync_package_dir }}"
    mode: "0644"
  diff: false
  register: gatesync_copy

- name: Install the copy
  when: not (ansible_check_mode and gatesync_copy is changed)
  throttle: 1 # an upgrade restarts the daemon
  block:
    - name: Install the .deb
      ansible.builtin.apt:
        deb: "{{ gatesync_package_dir }}{{ gatesync_package | basename }}"
      when: gatesync_package.endswith('.deb')

    - name: Install the .rpm
      ansible.builtin.dnf:
        name: "{{ gatesync_package_dir }}{{ gatesync_package | basename }}"
        disable_gpg_check: true # `make packages` does not sign
      when: gatesync_package.endswith('.rpm')
