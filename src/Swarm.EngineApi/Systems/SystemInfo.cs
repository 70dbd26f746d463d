// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf.WellKnownTypes;
using Microsoft.AspNetCore.Http;
using Swarm.Api.Objects;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Systems;

/// <summary>
/// Builds the <c>GET /info</c> response by adding this node's cluster state and warnings to the Docker Engine's response. All other fields,
/// including unknown ones, pass through unchanged.
/// </summary>
internal static class SystemInfo
{
    private const string OtherSwarm =
        "WARNING: this node's Docker Engine belongs to another swarm, so its containers cannot join this swarm's networks. Run 'docker "
        + "--host ADDRESS swarm leave' with the engine's address.";

    /// <summary>Creates the response.</summary>
    /// <param name="engine">The engine's response, or null if there is none.</param>
    /// <param name="swarm">This node's cluster state.</param>
    /// <param name="problem">The reason the engine didn't respond, or null if it did.</param>
    /// <returns>The response body.</returns>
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

    // The fallback for machines without an engine. Clients expect all of these fields to be present.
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
            """.ReplaceLineEndings(
                "\n"
            )
        );

    private static string Quote(string text) => $"\"{JsonEncodedText.Encode(text)}\"";
}
