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
    delete_options: {ignore_daemonsets: true, wait_timeout: 600}
  loop: "{{ pve_guests | selectattr('tags', 'contains', 'k8s') | selectattr('action', 'in', ['restart', 'shutdown']) }}"
