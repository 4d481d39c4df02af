---
minor_changes:
  - guest_layout - plans many changes several times faster on a large cluster. Of many unknown names, only the first 20 get a suggestion.
