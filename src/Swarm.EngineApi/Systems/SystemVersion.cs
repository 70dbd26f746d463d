// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Systems;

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

    private static DockerVersion DescribeMachine() => new()
    {
        Version = EngineEndpoint.EngineVersion,
        Os = "linux",
        Arch = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "arm64" : "amd64",
        KernelVersion = $"{Environment.OSVersion.Version}",
    };
}
