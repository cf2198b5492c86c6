# Three servers behind one port. See docs/operations/containers.md.

x-server: &server
  image: samira:0.3.0
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  secrets: [cluster-secret, admin-password]
  environment:
    # Before you shorten this list, run `samira-node members remove` for the servers that go.
    SAMIRA_PEERS: n1:5555,n2:5555,n3:5555
    SAMIRA_BOOTSTRAP_EXPECT: "3"
    SAMIRA_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
    SAMIRA_ADMIN_PASSWORD_FILE: /run/secrets/admin-password
    SAMIRA_SIGNUP: invitation
    SAMIRA_WEB_URL: https://${CHAT_HOST:?set CHAT_HOST in .env to the address of this machine}:5555

services:
  n1:
    <<: *server
    hostname: n1
    volumes: ["n1:/var/lib/samira"]
  n2:
    <<: *server
    hostname: n2
    volumes: ["n2:/var/lib/samira"]
  n3:
    <<: *server
    hostname: n3
    volumes: ["n3:/var/lib/samira"]
  balancer:
    image: docker.io/library/haproxy:lts-alpine
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    ports: ["5555:5555"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro,z"]

volumes:
  n1:
  n2:
  n3:

secrets:
  cluster-secret:
    file: ./secrets/cluster-secret
  admin-password:
    file: ./secrets/admin-password
