# docker build -t raftsim . && docker run -p 4646:4646 -v raftsim:/data raftsim server --name s1 --data-dir /data --http 0.0.0.0:4646 --acl
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
# The commit that `raftsim --version` names: --build-arg SourceRevisionId=$(git rev-parse HEAD)
ARG SourceRevisionId
RUN dotnet publish src/RaftSim.Cli --configuration Release --output /app

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /app /opt/raftsim
ENV PATH=/opt/raftsim:$PATH
VOLUME /data
EXPOSE 4646 4647
ENTRYPOINT ["/opt/raftsim/raftsim"]
