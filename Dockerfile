# The image of raftsim. examples/docker runs three servers from it, with TLS and access control.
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
