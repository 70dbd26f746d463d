// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Objects;
using Swarm.Store;

namespace Swarm.EngineApi.Secrets;

/// <summary>Handles the secret routes. Responses never include the secret data.</summary>
internal sealed class SecretRoutes(ClusterAccess cluster)
    : DataRoutes<Secret, DockerSecretSpec>(cluster, "secret", "id", "label", "name", "names")
{
    protected override DockerSecretSpec ToDocker(Secret stored) =>
        new() { Driver = ValueMapping.ToDocker(stored.Spec?.Driver), Templating = ValueMapping.ToDocker(stored.Spec?.Templating) };

    protected override ByteString GetData(Secret stored) => stored.Spec.Data;

    protected override bool IsUsed(IStoreReader state, string id) => state.ServicesBySecret(id).Any();

    protected override async Task<string> CreateAsync(DockerSecretSpec sent, Annotations annotations, CancellationToken aborted) =>
        (await Cluster.Control.CreateSecretAsync(new() { Spec = ToSpec(sent, annotations) }, cancellationToken: aborted)).Secret.Id;

    protected override Task UpdateAsync(
        string id,
        ObjectVersion version,
        DockerSecretSpec sent,
        Annotations annotations,
        CancellationToken aborted
    ) =>
        Cluster
            .Control.UpdateSecretAsync(
                new()
                {
                    SecretId = id,
                    SecretVersion = version,
                    Spec = ToSpec(sent, annotations),
                },
                cancellationToken: aborted
            )
            .ResponseAsync;

    protected override Task RemoveAsync(string id, CancellationToken aborted) =>
        Cluster.Control.RemoveSecretAsync(new() { SecretId = id }, cancellationToken: aborted).ResponseAsync;

    protected override Task RemoveOldVersionsAsync(string id, EngineRequest request) =>
        Cluster.GetClient(request).Secrets.RemoveOldVersionsAsync(id, VersionNames.MaxVersions, request.Aborted);

    private static SecretSpec ToSpec(DockerSecretSpec sent, Annotations annotations) =>
        new()
        {
            Annotations = annotations,
            Data = ValueMapping.ToStored(sent.Data),
            Driver = ValueMapping.ToStored(sent.Driver),
            Templating = ValueMapping.ToStored(sent.Templating),
        };
}
