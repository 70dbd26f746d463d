// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>Reports the API and engine versions for <c>docker version</c>.</summary>
internal static class ClusterVersion
{
    /// <summary>Creates the response to <c>GET /version</c>.</summary>
    public static JsonObject Create(IEnumerable<EngineStatus> engines)
    {
        EngineDetails[] known = [.. engines.Select(static e => e.Details).OfType<EngineDetails>()];
        return new JsonObject
        {
            ["Platform"] = new JsonObject { ["Name"] = "Docker Engines without Swarm mode" },
            ["Components"] = known
                .Select(static engine => new JsonObject
                {
                    ["Name"] = engine.Name,
                    ["Version"] = engine.Version,
                    ["Details"] = new JsonObject
                    {
                        ["Arch"] = engine.Description.Platform.Architecture,
                        ["KernelVersion"] = engine.Kernel,
                        ["Os"] = engine.Description.Platform.Os,
                    },
                })
                .ToJson(),
            ["Version"] = EngineEndpoint.EngineVersion,
            ["ApiVersion"] = ApiVersions.Newest.ToString(),
            ["MinAPIVersion"] = ApiVersions.Oldest.ToString(),
            ["Os"] = known.FirstOrDefault()?.Description.Platform.Os ?? "linux",
            ["Arch"] = known.FirstOrDefault()?.Description.Platform.Architecture ?? "",
        };
    }
}
