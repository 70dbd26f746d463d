// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Store;
using Version = Swarm.Api.Objects.Version;

namespace Swarm.EngineApi.Secrets;

/// <summary>The routes of configs.</summary>
internal static class ConfigRoutes
{
    private const string Kind = "config";

    public static void Map(RouteGroup routes)
    {
        routes.Get("/configs", ListAsync);
        routes.Get("/configs/{id}", InspectAsync);
        routes.Post("/configs/create", CreateAsync);
        routes.Post("/configs/{id}/update", UpdateAsync);
        routes.Delete("/configs/{id}", RemoveAsync);
    }

    private static async Task InspectAsync(EngineRequest request)
    {
        IStoreReader state = await request.ReadStateAsync();
        await request.WriteAsync(DataMapping.ToDocker(WithDockerName(state, VersionNames.Find<Config>(state, Kind, request.Path("id")))));
    }

    private static Config WithDockerName(IStoreReader state, Config config) =>
        VersionNames.Get(state, config) is var name && name != config.Spec.Annotations.Name
            ? config.WithSpec(config.Spec.WithAnnotations(config.Spec.Annotations.WithName(name))) : config;

    private static async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("id", "label", "name");
        IStoreReader state = await request.ReadStateAsync();
        List<DockerConfig> configs =
        [
            .. ClusterObjects.InOrder(state.All<Config>())
                .Select(c => WithDockerName(state, c))
                .Where(c => ClusterObjects.Matches(filters, c.Id, c.Spec?.Annotations))
                .Select(DataMapping.ToDocker),
        ];
        await request.WriteAsync(configs);
    }

    private static async Task CreateAsync(EngineRequest request)
    {
        DockerConfigSpec spec = await request.ReadAsync<DockerConfigSpec>();
        DataMapping.CheckTemplate(Kind, spec.Templating, request.Version);
        CreateConfigResponse created = await request.Control.CreateConfigAsync(
            new CreateConfigRequest { Spec = DataMapping.ToSpec(spec) }, cancellationToken: request.Aborted);
        await request.WriteAsync(new DockerCreated { Id = created.Config.Id }, StatusCodes.Status201Created);
    }

    private static async Task UpdateAsync(EngineRequest request)
    {
        DockerConfigSpec spec = await request.ReadAsync<DockerConfigSpec>();
        var version = new Version { Index = request.ObjectVersion(Kind) };
        IStoreReader state = await request.ReadStateAsync();
        Config config = VersionNames.Find<Config>(state, Kind, request.Path("id"));
        ConfigSpec next = DataMapping.ToSpec(spec);
        VersionNames.Restore(state, config, next.Annotations);
        bool hasNewData = !next.Data.IsEmpty && !next.Data.Equals(config.Spec.Data);
        if (hasNewData && config.Meta?.Version?.Index == version.Index && VersionNames.CanChange(config.Spec.Annotations, next.Annotations))
        {
            DataVersion.GetNext(VersionNames.GetVersions<Config>(state, DataVersion.Of(config.Spec.Annotations).Name)).ApplyTo(next.Annotations);
            await request.Control.CreateConfigAsync(new CreateConfigRequest { Spec = next }, cancellationToken: request.Aborted);
            await request.Client.Configs.RemoveOldVersionsAsync(config.Id, VersionNames.MaxVersions, request.Aborted);
        }
        else
        {
            await request.Control.UpdateConfigAsync(
                new UpdateConfigRequest { ConfigId = config.Id, ConfigVersion = version, Spec = next }, cancellationToken: request.Aborted);
        }

        await request.WriteEmptyAsync();
    }

    private static async Task RemoveAsync(EngineRequest request)
    {
        IStoreReader state = await request.ReadStateAsync();
        string reference = request.Path("id");
        Config config = VersionNames.Find<Config>(state, Kind, reference);

        // The name means all versions. Otherwise the previous version would get this name. If a service uses a version, the first call fails.
        IReadOnlyList<Config> versions = VersionNames.GetVersions<Config>(state, reference);
        IEnumerable<Config> removed = versions.Contains(config) ? versions.OrderByDescending(v => state.ServicesByConfig(v.Id).Any()) : [config];
        foreach (Config version in removed)
        {
            await request.Control.RemoveConfigAsync(new RemoveConfigRequest { ConfigId = version.Id }, cancellationToken: request.Aborted);
        }

        await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
    }
}
