---
# SPDX-FileCopyrightText: 2026 pve.mobility contributors
# SPDX-License-Identifier: GPL-3.0-or-later
#
# Logging in, accounts, tokens and ACLs, from a freshly installed cluster on.
users: none
cluster:
  nodes:
    pve1: {address: 10.99.0.11}
    pve2: {address: 10.99.0.12}
    pve3: {address: 10.99.0.13}
allow:
  data.boot-info.secureboot: the lab's nodes boot with EFI, the recorded one with a BIOS
replay:
  - auth-ticket-ok
  - auth-ticket-realm-param-ok
  - auth-ticket-bad-password
  - auth-ticket-unknown-realm
  - auth-ticket-no-realm
  - auth-ticket-missing-password
  - version-no-auth
  - version-ticket
  - token-create-root
  - token-create-dup
  - version-token
  - {name: version-token-bad-secret, auth: none, headers: {authorization: "PVEAPIToken=root@pam!test=wrong"}}
  - version-token-unknown-user
  - {name: version-token-malformed, headers: {authorization: "PVEAPIToken=garbage"}}
  - {name: version-token-no-secret, headers: {authorization: "PVEAPIToken=root@pam!test"}}
  - {name: version-wrong-scheme, headers: {authorization: "Bearer 00000000-0000-0000-0000-000000000000"}}
  - {name: version-ticket-garbage, headers: {cookie: "PVEAuthCookie=PVE:root@pam:00000000::garbage"}}
  - ticket-post-without-csrf
  - user-create-pve
  - user-create-dup
  - user-create-auditor
  - user-create-noperm
  - user-create-vmadmin
  - user-create-migrator
  - acl-add-admin
  - acl-add-auditor
  - acl-add-vmadmin
  - token-create-admin
  - token-create-auditor
  - token-create-noperm
  - token-create-vmadmin
  - token-create-privsep
  - version-noperm-token
  - path-not-found
  - method-not-implemented
  - method-wrong
  - root-index
  - get-with-unknown-param
  - auth-ticket-renew
  - auth-ticket-get
  - auth-ticket-verify-path
  - {name: auth-bad-token-delay, auth: none, headers: {authorization: "PVEAPIToken=root@pam!test=wrong"}}
  - auth-no-ticket-delay
  - {name: auth-ticket-via-cookie-raw, headers: {cookie: "PVEAuthCookie={ticket}"}}
  - {name: auth-ticket-of-other-node, headers: {cookie: "PVEAuthCookie={ticket}"}}
  - auth-privsep-token-acl
  - auth-privsep-token-write
  - auth-privsep-token-after-acl
  - auth-user-tokens
  - auth-token-info
  - auth-users
  - auth-disabled-user-set
  - auth-disabled-user-login
  - auth-expired-token-create
  - auth-expired-token-use
