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

/// <summary>The routes of secrets.</summary>
internal static class SecretRoutes
{
    private const string Kind = "secret";

    public static void Map(RouteGroup routes)
    {
        routes.Get("/secrets", ListAsync);
        routes.Get("/secrets/{id}", InspectAsync);
        routes.Post("/secrets/create", CreateAsync);
        routes.Post("/secrets/{id}/update", UpdateAsync);
        routes.Delete("/secrets/{id}", RemoveAsync);
    }

    private static async Task InspectAsync(EngineRequest request)
    {
        IStoreReader state = await request.ReadStateAsync();
        await request.WriteAsync(DataMapping.ToDocker(WithDockerName(state, VersionNames.Find<Secret>(state, Kind, request.Path("id")))));
    }

    private static Secret WithDockerName(IStoreReader state, Secret secret) =>
        VersionNames.Get(state, secret) is var name && name != secret.Spec.Annotations.Name
            ? secret.WithSpec(secret.Spec.WithAnnotations(secret.Spec.Annotations.WithName(name))) : secret;

    private static async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("id", "label", "name", "names");
        IStoreReader state = await request.ReadStateAsync();
        List<DockerSecret> secrets =
        [
            .. ClusterObjects.InOrder(state.All<Secret>())
                .Select(s => WithDockerName(state, s))
                .Where(s => ClusterObjects.Matches(filters, s.Id, s.Spec?.Annotations)
                    && filters.Matches("names", s.Spec?.Annotations?.Name ?? ""))
                .Select(DataMapping.ToDocker),
        ];
        await request.WriteAsync(secrets);
    }

    private static async Task CreateAsync(EngineRequest request)
    {
        DockerSecretSpec spec = await request.ReadAsync<DockerSecretSpec>();
        DataMapping.CheckTemplate(Kind, spec.Templating, request.Version);
        CreateSecretResponse created = await request.Control.CreateSecretAsync(
            new CreateSecretRequest { Spec = DataMapping.ToSpec(spec) }, cancellationToken: request.Aborted);
        await request.WriteAsync(new DockerCreated { Id = created.Secret.Id }, StatusCodes.Status201Created);
    }

    private static async Task UpdateAsync(EngineRequest request)
    {
        DockerSecretSpec spec = await request.ReadAsync<DockerSecretSpec>();
        var version = new Version { Index = request.ObjectVersion(Kind) };
        IStoreReader state = await request.ReadStateAsync();
        Secret secret = VersionNames.Find<Secret>(state, Kind, request.Path("id"));
        SecretSpec next = DataMapping.ToSpec(spec);
        VersionNames.Restore(state, secret, next.Annotations);
        bool hasNewData = !next.Data.IsEmpty && !next.Data.Equals(secret.Spec.Data);
        if (hasNewData && secret.Meta?.Version?.Index == version.Index && VersionNames.CanChange(secret.Spec.Annotations, next.Annotations))
        {
            DataVersion.GetNext(VersionNames.GetVersions<Secret>(state, DataVersion.Of(secret.Spec.Annotations).Name)).ApplyTo(next.Annotations);
            await request.Control.CreateSecretAsync(new CreateSecretRequest { Spec = next }, cancellationToken: request.Aborted);
            await request.Client.Secrets.RemoveOldVersionsAsync(secret.Id, VersionNames.MaxVersions, request.Aborted);
        }
        else
        {
            await request.Control.UpdateSecretAsync(
                new UpdateSecretRequest { SecretId = secret.Id, SecretVersion = version, Spec = next }, cancellationToken: request.Aborted);
        }

        await request.WriteEmptyAsync();
    }

    private static async Task RemoveAsync(EngineRequest request)
    {
        IStoreReader state = await request.ReadStateAsync();
        string reference = request.Path("id");
        Secret secret = VersionNames.Find<Secret>(state, Kind, reference);

        // The name means all versions. Otherwise the previous version would get this name. If a service uses a version, the first call fails.
        IReadOnlyList<Secret> versions = VersionNames.GetVersions<Secret>(state, reference);
        IEnumerable<Secret> removed = versions.Contains(secret) ? versions.OrderByDescending(v => state.ServicesBySecret(v.Id).Any()) : [secret];
        foreach (Secret version in removed)
        {
            await request.Control.RemoveSecretAsync(new RemoveSecretRequest { SecretId = version.Id }, cancellationToken: request.Aborted);
        }

        await request.WriteEmptyAsync(StatusCodes.Status204NoContent);
    }
}
