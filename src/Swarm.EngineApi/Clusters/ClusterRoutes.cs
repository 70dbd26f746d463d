// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Clusters;

/// <summary>Routes for creating, joining, leaving, updating, locking and unlocking a cluster.</summary>
internal sealed class ClusterRoutes(ClusterAccess cluster, ClusterMembership membership)
{
    private static readonly Version HasAddressPools = new(1, 39);
    private static readonly Version HasDataPathPort = new(1, 40);

    public static void Map(RouteGroup<ClusterRoutes> routes)
    {
        routes.Get("/swarm", static (r, request) => r.GetAsync(request));
        routes.Get("/swarm/unlockkey", static (r, request) => r.GetUnlockKeyAsync(request));
        routes.Post("/swarm/init", static (r, request) => r.CreateAsync(request));
        routes.Post("/swarm/join", static (r, request) => r.JoinAsync(request));
        routes.Post("/swarm/leave", static (r, request) => r.LeaveAsync(request));
        routes.Post("/swarm/unlock", static (r, request) => r.UnlockAsync(request));
        routes.Post("/swarm/update", static (r, request) => r.UpdateAsync(request));
    }

    private async Task GetAsync(EngineRequest request) =>
        await request.WriteAsync(ClusterMapping.ToDocker(await ReadClusterAsync(request), hasTokens: true));

    private async Task GetUnlockKeyAsync(EngineRequest request)
    {
        string? key = await cluster.GetClient(request).Clusters.GetUnlockKeyAsync(request.Aborted);
        await request.WriteAsync(new DockerUnlockKey { UnlockKey = key ?? "" });
    }

    private async Task JoinAsync(EngineRequest request)
    {
        await membership.JoinAsync(await request.ReadAsync<DockerJoinRequest>(), request.Aborted);
        await request.WriteEmptyAsync();
    }

    private async Task LeaveAsync(EngineRequest request)
    {
        await membership.LeaveAsync(request.Flag("force"), request.Aborted);
        await request.WriteEmptyAsync();
    }

    private async Task UnlockAsync(EngineRequest request)
    {
        await membership.UnlockAsync((await request.ReadAsync<DockerUnlockKey>()).UnlockKey, request.Aborted);
        await request.WriteEmptyAsync();
    }

    private async Task CreateAsync(EngineRequest request)
    {
        DockerInitRequest settings = await request.ReadAsync<DockerInitRequest>();
        if (request.Version < HasAddressPools)
        {
            settings.DefaultAddrPool = null;
            settings.SubnetSize = 0;
        }

        if (request.Version < HasDataPathPort)
        {
            settings.DataPathPort = 0;
        }

        await request.WriteAsync(await membership.CreateAsync(settings, request.Aborted));
    }

    private async Task UpdateAsync(EngineRequest request)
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
            ClusterVersion = new ObjectVersion { Index = version },
            Spec = ClusterMapping.FromDocker(spec, stored.Spec ?? new ClusterSpec()),
            Rotation = rotation,
        };
        await cluster.Control.UpdateClusterAsync(update, cancellationToken: request.Aborted);
        await request.WriteEmptyAsync();
    }

    // There is exactly one cluster object.
    private async Task<Cluster> ReadClusterAsync(EngineRequest request) =>
        (await cluster.GetClient(request).Clusters.ListAsync(cancellationToken: request.Aborted)).Single();

    private static bool ReadRotation(EngineRequest request, string name)
    {
        string text = request.Query(name);
        return text.Length > 0
            && (
                GoText.TryParseBool(text, out bool value, out _)
                    ? value
                    : throw EngineApiException.BadRequest($"invalid value for {name}: {text}")
            );
    }
}
