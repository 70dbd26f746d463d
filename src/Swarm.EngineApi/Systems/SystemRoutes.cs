// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi.Systems;

/// <summary>Handles the routes for this node's status, version and disk usage, adding cluster state to the engine's responses.</summary>
internal sealed class SystemRoutes(ClusterAccess cluster, INodeEngine engine)
{
    public static void Map(RouteGroup<SystemRoutes> routes)
    {
        routes.Head("/_ping", static (r, request) => r.PingAsync(request));
        routes.Get("/_ping", static (r, request) => r.PingAsync(request));
        routes.Get("/info", static (r, request) => r.GetInfoAsync(request));
        routes.Get("/version", static (r, request) => r.GetVersionAsync(request));
        routes.Get("/system/df", static (r, request) => r.GetDiskUsageAsync(request));
    }

    private Task PingAsync(EngineRequest request)
    {
        request.Http.Response.Headers[EngineLink.IdentityHeader] = EngineLink.Identity;
        return EngineEndpoint.WritePingAsync(request, NodeStates.GetStateAndRole(cluster.Node.Status));
    }

    // Describes the cluster even if the engine is unavailable.
    private async Task GetInfoAsync(EngineRequest request)
    {
        using JsonDocument? found = await engine.GetAsync("/info", request.Version, request.Aborted);
        JsonElement? info = AsObject(found);
        string? problem = info is null
            ? await engine.FindProblemAsync(request.Aborted) ?? "the Docker Engine returned an invalid response to /info"
            : null;
        await request.WriteJsonAsync(SystemInfo.Create(info, SwarmInfo.Create(cluster.Node), problem));
    }

    private async Task GetVersionAsync(EngineRequest request)
    {
        using JsonDocument? found = await engine.GetAsync("/version", request.Version, request.Aborted);
        await request.WriteAsync(SystemVersion.Create(AsObject(found)));
    }

    // Adds the cluster volumes, which the engine doesn't know about.
    private async Task GetDiskUsageAsync(EngineRequest request)
    {
        List<JsonElement> volumes = GetVolumes(request);
        using JsonDocument? found =
            volumes.Count == 0
                ? null
                : await engine.ReadAsync("/system/df" + request.Http.Request.QueryString, request.Version, request.Aborted);
        if (found is not null)
        {
            JsonObject usage = JsonObject.Create(found.RootElement)!;
            usage.AppendItems("Volumes", volumes.Select(static v => JsonObject.Create(v)));
            await request.WriteJsonAsync(usage);
            return;
        }

        try
        {
            // If the engine can't measure its disk usage, forwarding passes its error to the client.
            await engine.ForwardAsync(request);
        }
        catch (EngineApiException e) when (e.Status == StatusCodes.Status503ServiceUnavailable && !engine.Exists)
        {
            await request.WriteAsync(new DockerDiskUsage { Volumes = volumes });
        }
    }

    private List<JsonElement> GetVolumes(EngineRequest request)
    {
        string?[] types = [.. request.Http.Request.Query["type"]];
        bool isRequested = types.Length == 0 || types.Contains("volume");
        return isRequested && request.Version >= VolumeRoutes.FirstVersion && cluster.Node.Manager is { } manager
            ? [.. ClusterObjects.InOrder(manager.Writer.Committed.All<Volume>()).Select(Describe)]
            : [];
    }

    private static JsonElement Describe(Volume volume) =>
        EngineJson.ToElement(
            VolumeMapping.ToDocker(volume) with
            {
                UsageData = new DockerVolumeUsage { RefCount = volume.PublishStatus.Count, Size = volume.VolumeInfo?.CapacityBytes ?? 0 },
            }
        );

    private static JsonElement? AsObject(JsonDocument? found) =>
        found?.RootElement.ValueKind == JsonValueKind.Object ? found.RootElement : null;
}

/// <summary>
/// Builds the <c>GET /version</c> response from the Docker Engine's version and ours. Clients use it for API version negotiation, so it
/// reports this API's supported range rather than the engine's.
/// </summary>
internal static class SystemVersion
{
    private const string EngineComponent = "Engine";

    /// <summary>Creates the response.</summary>
    /// <param name="engine">The engine's response, or null if there is none.</param>
    public static DockerVersion Create(JsonElement? engine)
    {
        DockerVersion version = engine is { } found
            ? EngineJson.Read<DockerVersion>(Encoding.UTF8.GetBytes(found.GetRawText()))
            : DescribeMachine();
        version.ApiVersion = ApiVersions.Newest.ToString();
        version.MinApiVersion = ApiVersions.Oldest.ToString();
        version.Components ??= [];
        if (version.Components.Find(static c => c.Name == EngineComponent)?.Details is { } details)
        {
            details["ApiVersion"] = version.ApiVersion;
            details["MinAPIVersion"] = version.MinApiVersion;
        }

        version.Components.Add(new DockerComponent { Name = "Swarm", Version = NodeProcesses.CurrentVersion });
        return version;
    }

    private static DockerVersion DescribeMachine() =>
        new()
        {
            Version = EngineEndpoint.EngineVersion,
            Os = "linux",
            Arch = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "amd64",
            KernelVersion = $"{Environment.OSVersion.Version}",
        };
}
