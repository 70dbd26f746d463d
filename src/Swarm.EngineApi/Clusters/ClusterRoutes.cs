// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Systems;
using Swarm.Security;

namespace Swarm.EngineApi.Clusters;

/// <summary>The routes of the cluster: create, join, leave, change, lock and unlock it.</summary>
internal static class ClusterRoutes
{
    private static readonly ApiVersion HasAddressPools = new(1, 39);
    private static readonly ApiVersion HasDataPathPort = new(1, 40);

    public static void Map(RouteGroup routes)
    {
        routes.Post("/swarm/init", CreateAsync);
        routes.Post("/swarm/join", static async request =>
        {
            await request.Get<ClusterMembership>().JoinAsync(await request.ReadAsync<DockerJoinRequest>(), request.Aborted);
            await request.WriteEmptyAsync();
        });
        routes.Post("/swarm/leave", static async request =>
        {
            await request.Get<ClusterMembership>().LeaveAsync(request.Flag("force"), request.Aborted);
            await request.WriteEmptyAsync();
        });
        routes.Post("/swarm/unlock", static async request =>
        {
            string key = (await request.ReadAsync<DockerUnlockKey>()).UnlockKey;
            await request.Get<ClusterMembership>().UnlockAsync(key, request.Aborted);
            await request.WriteEmptyAsync();
        });
        routes.Get("/swarm", static async request =>
            await request.WriteAsync(ClusterMapping.ToDocker(await ReadClusterAsync(request), hasTokens: true)));
        routes.Get("/swarm/unlockkey", static async request =>
        {
            UnlockKey? key = await request.Client.Clusters.GetUnlockKeyAsync(request.Aborted);
            await request.WriteAsync(new DockerUnlockKey { UnlockKey = key?.Text ?? "" });
        });
        routes.Post("/swarm/update", UpdateAsync);
    }

    private static async Task CreateAsync(EngineRequest request)
    {
        DockerInitRequest settings = await request.ReadAsync<DockerInitRequest>();
        if (request.Version < HasAddressPools)
        {
            (settings.DefaultAddrPool, settings.SubnetSize) = (null, 0);
        }

        if (request.Version < HasDataPathPort)
        {
            settings.DataPathPort = 0;
        }

        await request.WriteAsync(await request.Get<ClusterMembership>().CreateAsync(settings, request.Aborted));
    }

    private static async Task UpdateAsync(EngineRequest request)
    {
        DockerSwarmSpec spec = await request.ReadAsync<DockerSwarmSpec>();
        ulong version = request.ObjectVersion("swarm");
        var rotation = new KeyRotation
        {
            WorkerJoinToken = ReadRotation(request, "rotateWorkerToken"),
            ManagerJoinToken = ReadRotation(request, "rotateManagerToken"),
            ManagerUnlockKey = ReadRotation(request, "rotateManagerUnlockKey"),
        };
        Cluster stored = await ReadClusterAsync(request);
        var update = new UpdateClusterRequest
        {
            ClusterId = stored.Id,
            ClusterVersion = new Api.Objects.Version { Index = version },
            Spec = ClusterMapping.FromDocker(spec, stored.Spec ?? new ClusterSpec()),
            Rotation = rotation,
        };
        await request.Control.UpdateClusterAsync(update, cancellationToken: request.Aborted);
        await request.WriteEmptyAsync();
    }

    // There is exactly one cluster object.
    private static async Task<Cluster> ReadClusterAsync(EngineRequest request) =>
        (await request.Client.Clusters.ListAsync(cancellationToken: request.Aborted)).Single();

    private static bool ReadRotation(EngineRequest request, string name)
    {
        string text = request.Query(name);
        return text.Length > 0 && (GoText.TryParseBool(text, out bool value, out _)
            ? value
            : throw EngineApiException.BadRequest($"invalid value for {name}: {text}"));
    }
}
