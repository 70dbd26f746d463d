// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Store;

namespace Swarm.EngineApi.Secrets;

/// <summary>Handles the config routes. Responses include the config data.</summary>
internal sealed class ConfigRoutes(ClusterAccess cluster) : DataRoutes<Config, DockerConfigSpec>(cluster, "config", "id", "label", "name")
{
    protected override DockerConfigSpec ToDocker(Config stored) =>
        new() { Data = stored.Spec?.Data.ToByteArray(), Templating = ValueMapping.ToDocker(stored.Spec?.Templating) };

    protected override ByteString GetData(Config stored) => stored.Spec.Data;

    protected override bool IsUsed(IStoreReader state, string id) => state.ServicesByConfig(id).Any();

    protected override async Task<string> CreateAsync(DockerConfigSpec sent, Annotations annotations, CancellationToken aborted) =>
        (await Cluster.Control.CreateConfigAsync(new() { Spec = ToSpec(sent, annotations) }, cancellationToken: aborted)).Config.Id;

    protected override Task UpdateAsync(
        string id,
        ObjectVersion version,
        DockerConfigSpec sent,
        Annotations annotations,
        CancellationToken aborted
    ) =>
        Cluster
            .Control.UpdateConfigAsync(
                new()
                {
                    ConfigId = id,
                    ConfigVersion = version,
                    Spec = ToSpec(sent, annotations),
                },
                cancellationToken: aborted
            )
            .ResponseAsync;

    protected override Task RemoveAsync(string id, CancellationToken aborted) =>
        Cluster.Control.RemoveConfigAsync(new() { ConfigId = id }, cancellationToken: aborted).ResponseAsync;

    protected override Task RemoveOldVersionsAsync(string id, EngineRequest request) =>
        Cluster.GetClient(request).Configs.RemoveOldVersionsAsync(id, VersionNames.MaxVersions, request.Aborted);

    private static ConfigSpec ToSpec(DockerConfigSpec sent, Annotations annotations) =>
        new()
        {
            Annotations = annotations,
            Data = ValueMapping.ToStored(sent.Data),
            Templating = ValueMapping.ToStored(sent.Templating),
        };
}
