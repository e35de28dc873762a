- hosts: localhost
  gather_facts: false
  tasks:
    - name: Copy the configuration
      ansible.builtin.copy:
        src: "{{ release }}/conf/"
        dest: "{{ tree }}/conf/"
        mode: "0644"
    - name: Remove the retired folder
      ansible.builtin.file:
        path: "{{ tree }}/retired"
        state: absent
      when: (release + '/retired') is not exists
