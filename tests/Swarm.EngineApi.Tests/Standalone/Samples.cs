// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Engines and containers as Docker describes them.</summary>
internal static class Samples
{
    public static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddYears(50);

    /// <summary>Creates the <c>GET /info</c> response of an engine with 4 CPUs and 4 GiB of memory.</summary>
    public static JsonObject Info(string name, params string[] labels) =>
        new()
        {
            ["ID"] = $"id-of-{name}",
            ["Name"] = name,
            ["ServerVersion"] = "28.5.2",
            ["Driver"] = "overlay2",
            ["KernelVersion"] = "6.1.0",
            ["OperatingSystem"] = "Debian GNU/Linux 13 (trixie)",
            ["OSType"] = "linux",
            ["Architecture"] = "x86_64",
            ["NCPU"] = 4,
            ["MemTotal"] = 4L << 30,
            ["Images"] = 1,
            ["Labels"] = new JsonArray([.. labels.Select(static l => (JsonNode?)l)]),
            ["Plugins"] = JsonNode.Parse("""{"Volume":["local"],"Network":["bridge","host","null"],"Log":["json-file","local"]}"""),
        };

    public static EngineDetails Engine(string name, params string[] labels) => EngineDetails.Read(Info(name, labels), ipAddress: "");

    /// <summary>Creates an inspect response.</summary>
    /// <param name="id">The ID prefix, which is padded to 64 characters.</param>
    /// <param name="host">The HostConfig, as JSON.</param>
    /// <param name="labels">The labels, as JSON.</param>
    public static JsonObject Inspect(string id, string name, string state = "running", string host = "{}", string labels = "{}") =>
        new()
        {
            ["Id"] = id.PadRight(64, '0'),
            ["Created"] = "2026-01-31T12:30:00.123456789Z",
            ["Path"] = "sleep",
            ["Args"] = new JsonArray(["100"]),
            ["State"] = new JsonObject { ["Status"] = state },
            ["Image"] = "sha256:1234",
            ["Name"] = $"/{name}",
            ["HostConfig"] = JsonNode.Parse(host),
            ["Config"] = new JsonObject { ["Image"] = "busybox", ["Labels"] = JsonNode.Parse(labels) },
            ["NetworkSettings"] = new JsonObject { ["Ports"] = new JsonObject() },
        };

    public static ContainerRecord Container(string id, string name, string state = "running", string host = "{}", string labels = "{}") =>
        ContainerRecord.Read(Inspect(id, name, state, host, labels));

    /// <summary>Creates a cluster of ready engines.</summary>
    public static EngineTable Cluster(PlacementStrategy strategy, params EngineDetails[] engines)
    {
        var state = new EngineTable(new ContainerPlacer(new PlacementOptions(), strategy, seed: 1));
        foreach (EngineDetails engine in engines)
        {
            Assert.Null(state.Connect($"tcp://{engine.Name}:2375", engine, [], Now));
        }

        return state;
    }
}
