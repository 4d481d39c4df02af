---
bugfixes:
  - The move of a cloud-init drive no longer reports ``zfs-snapshots-unknown``, or needs that consent.
