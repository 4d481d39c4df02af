---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Drains the Kubernetes nodes that will be down, and lets them take pods again. Their guests have the tag k8s and the
# name of their Kubernetes node. It needs the collection kubernetes.core, and a kubeconfig on the controller.
#
#   ansible-playbook -i nodes.yml pve.mobility.rolling_upgrade -e before_drain=drain.yml -e after_drain=uncordon.yml
- name: Move the pods away
  kubernetes.core.k8s_drain:
    name: "{{ item.name }}"
    state: drain
    # Evicted pods lose their emptyDir volumes. Without that option, one such pod fails the drain.
    delete_options: {ignore_daemonsets: true, delete_emptydir_data: true, wait_timeout: 20}
  # The module fails at once on a PodDisruptionBudget, and only warns if pods are left. So repeat it until it finds none:
  # one retry is normal.
  register: k8s_drained
  until: k8s_drained is succeeded and 'deleted' not in k8s_drained.result
  retries: 60
  delay: 5
  loop: "{{ pve_guests | selectattr('tags', 'contains', 'k8s') | selectattr('action', 'in', ['restart', 'shutdown']) }}"
  loop_control: {label: "{{ item.name }}"}
