bugfixes:
  - Requests go through proxmoxer again, which has to be installed. An ``api_host`` that redirects works again, and
    execution environments get proxmoxer with the collection.
  - A write that a gateway may have passed on, or whose answer is not TLS, is neither sent again nor called refused.
