// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Volumes;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.EngineApi.Systems;

/// <summary>
/// The routes that describe this node: its state, its versions and its disk usage. The responses of the engine get the state of the
/// cluster, too.
/// </summary>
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

    // Without the engine, the response still describes the cluster.
    private async Task GetInfoAsync(EngineRequest request)
    {
        using JsonDocument? found = await engine.GetAsync("/info", request.Version, request.Aborted);
        JsonElement? info = AsObject(found);
        string? problem = info is null
            ? await engine.FindProblemAsync(request.Aborted) ?? "the Docker Engine has no valid response to /info"
            : null;
        await request.WriteJsonAsync(SystemInfo.Create(info, SwarmInfo.Create(cluster.Node), problem));
    }

    private async Task GetVersionAsync(EngineRequest request)
    {
        using JsonDocument? found = await engine.GetAsync("/version", request.Version, request.Aborted);
        await request.WriteAsync(SystemVersion.Create(AsObject(found)));
    }

    // The engine does not know the volumes of the cluster.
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
            // The engine also responds with the reason if it cannot measure its disk usage.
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
/// Describes the relation between this node and its cluster, for <c>GET /info</c>. Clients request it often, and also while the managers
/// have no majority. So it uses only what this node knows, and never waits.
/// </summary>
internal static class SwarmInfo
{
    private const string NoLeader = "rpc error: code = Unknown desc = " + LeaderForwarding.NoLeader;

    /// <summary>Describes a node.</summary>
    public static DockerSwarmInfo Create(SwarmNode node)
    {
        SwarmNodeStatus status = node.Status;
        string address = "";
        if (status.State != SwarmNodeState.NoCluster)
        {
            address = node.AdvertisedHost is { Length: > 0 } host ? host : FindLocalAddress(status.SessionManager);
        }

        var info = new DockerSwarmInfo
        {
            NodeId = node.NodeId,
            NodeAddr = address,
            LocalNodeState = NodeStates.GetLocalState(status),
            Error = status.State is SwarmNodeState.Locked or SwarmNodeState.Removed or SwarmNodeState.Failed
                ? NodeStates.FindProblem(status) ?? ""
                : "",
            RemoteManagers =
                status.Managers.Count == 0
                    ? null
                    : [.. status.Managers.Select(static m => new DockerPeer { NodeId = m.Key, Addr = m.Value })],
        };
        if (status.State == SwarmNodeState.Manager && node.Manager is { } manager)
        {
            AddCluster(info, manager);
        }

        return info;
    }

    private static void AddCluster(DockerSwarmInfo info, SwarmManager manager)
    {
        StoreView state = manager.Writer.Committed;
        IReadOnlyList<ManagerMember> members = manager.ManagerStatuses.Members;
        info.ControlAvailable = true;
        info.Error = members.Any(static m => m.IsLeader) ? "" : NoLeader;
        info.RemoteManagers = [.. members.Select(static m => new DockerPeer { NodeId = m.NodeId, Addr = m.Addr })];
        info.NodeAddr = members.FirstOrDefault(m => m.NodeId == info.NodeId) is { } self
            ? self.Addr[..self.Addr.LastIndexOf(':')].Trim('[', ']')
            : info.NodeAddr;
        info.Nodes = state.All<Node>().Count();
        info.Managers = members.Count;
        info.Cluster = state.All<Cluster>().FirstOrDefault() is { } cluster ? ClusterMapping.ToDocker(cluster, hasTokens: false) : null;
    }

    // A worker does not know how the managers see it. The kernel selects the same address for each connection to them. This sends nothing.
    private static string FindLocalAddress(string manager)
    {
        if (!IPEndPoint.TryParse(manager, out IPEndPoint? remote))
        {
            return "";
        }

        try
        {
            using var socket = new Socket(remote.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(remote);
            return ((IPEndPoint)socket.LocalEndPoint!).Address.ToString();
        }
        catch (SocketException)
        {
            // There is no route to the manager.
            return "";
        }
    }
}

/// <summary>
/// Creates the response to <c>GET /info</c>: the response of the Docker Engine, but with the state of this node in its cluster. All other
/// values stay as they are, also values that this package does not know.
/// </summary>
internal static class SystemInfo
{
    private const string OtherSwarm =
        "WARNING: the Docker Engine of this node belongs to another swarm, so its containers cannot join the "
        + "networks of this swarm. Run 'docker --host ADDRESS swarm leave' with the address of the engine.";

    /// <summary>Creates the response.</summary>
    /// <param name="engine">The response of the engine. Null if there is none.</param>
    /// <param name="swarm">The state of this node in its cluster.</param>
    /// <param name="problem">The reason why the engine has not responded. Null if it has.</param>
    /// <returns>The JSON text.</returns>
    public static JsonObject Create(JsonElement? engine, DockerSwarmInfo swarm, string? problem)
    {
        List<string> warnings = [];
        if (problem is not null)
        {
            warnings.Add("WARNING: " + problem);
        }

        warnings.AddRange(swarm.Warnings ?? []);
        if (IsInSwarmMode(engine))
        {
            warnings.Add(OtherSwarm);
        }

        JsonObject info = JsonObject.Create(engine ?? DescribeMachine(swarm.NodeId))!;
        if (info.ContainsKey("Swarm"))
        {
            info["Swarm"] = JsonObject.Create(EngineJson.ToElement(swarm));
        }

        if (warnings.Count > 0)
        {
            info.AppendItems("Warnings", warnings.Select(static w => (JsonNode?)w));
        }

        return info;
    }

    private static bool IsInSwarmMode(JsonElement? engine) =>
        engine is { } info
        && info.TryGetProperty("Swarm", out JsonElement swarm)
        && swarm.ValueKind == JsonValueKind.Object
        && swarm.TryGetProperty("LocalNodeState", out JsonElement state)
        && state.GetString() is not (null or "" or "inactive");

    // The response on a machine without an engine. Clients expect that all these values exist.
    private static JsonElement DescribeMachine(string nodeId) =>
        JsonElement.Parse(
            $$"""
            {
              "ID": {{Quote(nodeId)}}, "Containers": 0, "ContainersRunning": 0, "ContainersPaused": 0, "ContainersStopped": 0, "Images": 0,
              "Driver": "", "DriverStatus": null, "Plugins": { "Volume": [], "Network": [], "Authorization": null, "Log": [] },
              "MemoryLimit": true, "SwapLimit": true, "CpuCfsPeriod": true, "CpuCfsQuota": true, "CPUShares": true, "CPUSet": true,
              "PidsLimit": true, "IPv4Forwarding": true, "Debug": false, "NFd": 0, "OomKillDisable": true, "NGoroutines": 0,
              "SystemTime": {{Quote(GoTime.Format(Timestamp.FromDateTimeOffset(TimeProvider.System.GetUtcNow())))}},
              "LoggingDriver": "", "CgroupDriver": "", "NEventsListener": 0, "KernelVersion": {{Quote($"{Environment.OSVersion.Version}")}},
              "OperatingSystem": {{Quote(RuntimeInformation.OSDescription)}}, "OSVersion": "", "OSType": "linux",
              "Architecture": {{Quote(RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "aarch64" : "x86_64")}},
              "IndexServerAddress": "https://index.docker.io/v1/",
              "RegistryConfig": { "IndexConfigs": {}, "InsecureRegistryCIDRs": [], "Mirrors": null },
              "NCPU": {{Environment.ProcessorCount}}, "MemTotal": {{GC.GetGCMemoryInfo().TotalAvailableMemoryBytes}}, "GenericResources": null,
              "DockerRootDir": "", "HttpProxy": "", "HttpsProxy": "", "NoProxy": "", "Name": {{Quote(
                Environment.MachineName
            )}}, "Labels": [],
              "ExperimentalBuild": false, "ServerVersion": {{Quote(EngineEndpoint.EngineVersion)}}, "Runtimes": {}, "DefaultRuntime": "",
              "Swarm": null, "LiveRestoreEnabled": false, "Isolation": "", "InitBinary": "", "ContainerdCommit": { "ID": "" },
              "RuncCommit": { "ID": "" }, "InitCommit": { "ID": "" }, "SecurityOptions": [], "CDISpecDirs": [], "Warnings": null
            }
            """
        );

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}

/// <summary>
/// Creates the response to <c>GET /version</c>: the versions of the Docker Engine and of this software. Clients select the version of the
/// API with it. So it contains the versions of this API, not of the engine's API.
/// </summary>
internal static class SystemVersion
{
    private const string EngineComponent = "Engine";

    /// <summary>Creates the response.</summary>
    /// <param name="engine">The response of the engine. Null if there is none.</param>
    public static DockerVersion Create(JsonElement? engine)
    {
        DockerVersion version = engine is { } found
            ? EngineJson.Read<DockerVersion>(Encoding.UTF8.GetBytes(found.GetRawText()))
            : DescribeMachine();
        version.ApiVersion = ApiVersion.Newest.ToString();
        version.MinApiVersion = ApiVersion.Oldest.ToString();
        version.Components ??= [];
        if (version.Components.Find(static c => c.Name == EngineComponent)?.Details is { } details)
        {
            details["ApiVersion"] = version.ApiVersion;
            details["MinAPIVersion"] = version.MinApiVersion;
        }

        version.Components.Add(new DockerComponent { Name = "Swarm", Version = NodeVersions.Current });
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
