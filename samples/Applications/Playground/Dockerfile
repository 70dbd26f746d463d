FROM mcr.microsoft.com/dotnet/aspnet:11.0
WORKDIR /app
COPY bin/publish .
ENV Swarm__StateDirectory=/home/app/swarm
USER $APP_UID
ENTRYPOINT ["dotnet", "Playground.dll"]
