# Three servers with TLS and access control. The last command prints the management token, once the servers have a leader.
# Run storage init only at the first installation: on empty volumes, it creates an empty cluster.
#   docker build -t raftsim . && docker network create raftsim
#   docker run --rm -v raftsim-ca:/data -w /data raftsim tls ca create
#   docker run --rm -v raftsim-ca:/ca:ro -v raftsim-tls:/data -w /data --entrypoint sh raftsim -c 'cp /ca/nomad-agent-ca.pem . &&
#     raftsim tls cert create -server -key /ca/nomad-agent-ca-key.pem \
#       -additional-dnsname s1 -additional-dnsname s2 -additional-dnsname s3'
#   for n in 1 2 3; do
#     docker run -d --name s$n --network raftsim -p 127.0.0.1:46$((3 + n))6:4646 -v s$n:/data -v raftsim-tls:/secrets:ro \
#       -e NOMAD_ADDR=https://127.0.0.1:4646 -e NOMAD_CACERT=/secrets/nomad-agent-ca.pem raftsim \
#       server --name s$n --data-dir /data --http 0.0.0.0:4646 --rpc 0.0.0.0:4647 --peers s1=s1:4647,s2=s2:4647,s3=s3:4647 \
#       --join s1:4647,s2:4647,s3:4647 --acl --tls-ca-file /secrets/nomad-agent-ca.pem \
#       --tls-cert-file /secrets/global-server-nomad.pem --tls-key-file /secrets/global-server-nomad-key.pem
#   done
#   docker exec s1 raftsim storage init --data-dir /data
#   docker exec s1 raftsim acl bootstrap
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
# Native AOT needs a linker.
RUN apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev
WORKDIR /source
COPY . .
# The commit that `raftsim --version` names: --build-arg SourceRevisionId=$(git rev-parse HEAD)
ARG SourceRevisionId
RUN dotnet publish src/RaftSim.Cli -p:PublishAot=true --output /app

FROM mcr.microsoft.com/dotnet/runtime-deps:11.0
COPY --from=build /app /opt/raftsim
ENV PATH=/opt/raftsim:$PATH
# A new volume gets the owner of this directory. Kubernetes needs the user as a number.
RUN install -d -o $APP_UID -g $APP_UID -m 700 /data
USER $APP_UID
VOLUME /data
EXPOSE 4646 4647
ENTRYPOINT ["/opt/raftsim/raftsim"]
