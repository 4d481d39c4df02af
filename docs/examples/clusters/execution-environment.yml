---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
#   ansible-builder create                    writes the build context, context/, from this file
#   ansible-builder build --tag mobility-ee   builds the image, with podman or docker
#
# Build the archive of the collection first, with ansible-galaxy collection build, and put it beside this file.
version: 3
images:
  base_image:
    name: registry.fedoraproject.org/fedora:42
dependencies:
  ansible_core:
    package_pip: ansible-core>=2.19,<2.23
  ansible_runner:
    package_pip: ansible-runner
  galaxy:
    collections:
      - name: archives/pve-mobility-2.3.0.tar.gz
        type: file
additional_build_files:
  - {src: pve-mobility-2.3.0.tar.gz, dest: archives}
