---
bugfixes:
  - >-
    Files - valid UTF-8 is always read as UTF-8. A short file with a symbol was read as Windows-1252. UTF-16 without a byte order mark
    is now refused, so save such a file as UTF-8.
  - >-
    rolling_upgrade - names the Python package charset-normalizer before any change if it is missing, as with Ubuntu's
    ``python3-requests``. Upgrades failed with "The plan is no longer in the journal". Run ``pip install charset-normalizer``.
