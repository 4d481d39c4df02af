---
bugfixes:
  - With SSH, an inactive unused disk on LVM-thin counts with its size. A token that cannot read volumes charged it with
    all that its pool holds, which could refuse a drain.
