// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Objects;

/// <summary>
/// Creates networks and volumes. Each lives on one engine, where its containers must also run. Because a container can use several of them,
/// those in the same Compose project (or in no project) are placed on the same engine where possible.
/// </summary>
internal sealed class ObjectCreation(StandaloneCluster cluster) : IDisposable
{
    private const string ProjectLabel = "com.docker.compose.project";

    // The engine sets this label on anonymous volumes.
    private const string AnonymousLabel = "com.docker.volume.anonymous";

    private readonly SemaphoreSlim _creationLock = new(1);

    /// <summary>Creates an object on a suitable engine.</summary>
    /// <param name="path">The collection path: <c>/networks/</c> or <c>/volumes/</c>.</param>
    /// <param name="json">The request body.</param>
    /// <param name="driverType">The driver's plugin type, or an empty string if every engine has the driver.</param>
    /// <exception cref="EngineApiException">No engine is suitable.</exception>
    public async Task CreateAsync(EngineRequest request, string path, JsonObject json, string driverType)
    {
        (string engine, string name) = StandaloneRequests.SplitReference(json.GetText("Name"));
        var body = new CreateBody(json);
        if (name.Length > 0)
        {
            json["Name"] = name;
        }

        // Create one object at a time, or a new project's objects could land on different engines.
        await _creationLock.WaitAsync(request.Aborted);
        try
        {
            List<EngineCondition> conditions = await cluster.FindConditionsAsync(request, body, engine);
            conditions.Add(await FindProjectAsync(request, body.Json["Labels"].GetText(ProjectLabel)));
            EngineMember member = Select(json, driverType, conditions);
            EngineReply reply = await member.SendAsync(request, HttpMethod.Post, path + "create", json);
            await reply.SendToAsync(request);
        }
        finally
        {
            _creationLock.Release();
        }
    }

    public void Dispose() => _creationLock.Dispose();

    // Reuses container placement, but releases the reservation because networks and volumes need no resources.
    private EngineMember Select(JsonObject json, string driverType, List<EngineCondition> conditions)
    {
        JsonObject host = driverType == "Volume" ? new JsonObject { ["VolumeDriver"] = json.GetText("Driver") } : new JsonObject();
        ClusterTask task = ContainerTasks.Create(IIdGenerator.Default.NewId(), json, host);
        return cluster.GetMember(
            cluster.Use(state =>
            {
                string address = state.Place(task, conditions, cluster.Time.GetUtcNow()).Address;
                state.ReleaseResources(task.Id);
                return address;
            })
        );
    }

    private async Task<EngineCondition> FindProjectAsync(EngineRequest request, string project)
    {
        IReadOnlyList<EngineResult> networks = await cluster.FindAllAsync(request, "/networks");
        IReadOnlyList<EngineResult> volumes = await cluster.FindAllAsync(request, "/volumes");
        IEnumerable<EngineResult> used = networks
            .Where(n => n.Json.AsItems().Any(item => BelongsTo(item, project)))
            .Concat(volumes.Where(v => v.Json.GetItems("Volumes").Any(item => BelongsTo(item, project))));
        return new EngineCondition("other networks and volumes", IsPreference: true, used.Select(static r => r.Engine.Id).ToHashSet());
    }

    private static bool BelongsTo(JsonNode? item, string project)
    {
        SortedDictionary<string, string> labels = item.GetLabels();
        return labels.GetValueOrDefault(ProjectLabel, "") == project
            && !labels.ContainsKey(AnonymousLabel)
            && !CreateBody.IsBuiltIn(item.GetText("Name"));
    }
}
