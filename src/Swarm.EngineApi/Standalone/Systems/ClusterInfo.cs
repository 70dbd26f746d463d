// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Swarm.Api;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>
/// Presents the cluster to <c>docker info</c> as one large engine, and lists the individual engines in Classic Swarm's format.
/// </summary>
internal static class ClusterInfo
{
    private static readonly string[] Sums = ["Images", "NCPU", "MemTotal"];
    private static readonly string[] SizeUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    /// <summary>Merges the engines' <c>GET /info</c> responses.</summary>
    /// <param name="name">The name of this machine.</param>
    /// <param name="infos">The responses. Fields that aren't summed are taken from the first engine.</param>
    /// <param name="engines">The status of every engine.</param>
    public static JsonObject Merge(
        string name,
        PlacementStrategy strategy,
        IReadOnlyList<JsonNode> infos,
        IReadOnlyList<EngineStatus> engines
    )
    {
        JsonObject info = infos is [JsonObject first, ..] ? (JsonObject)first.DeepClone() : new JsonObject();
        info["Name"] = name;
        foreach (string field in Sums)
        {
            info[field] = infos.Sum(i => i.GetNumber(field));
        }

        string[] containers = [.. engines.SelectMany(static e => e.Containers)];
        info["Containers"] = containers.Length;
        info["ContainersRunning"] = Count(containers, "running");
        info["ContainersPaused"] = Count(containers, "paused");
        info["ContainersStopped"] = containers.Length - Count(containers, "running") - Count(containers, "paused");

        // These fields only make sense for a single engine.
        info["Driver"] = "";
        info["DriverStatus"] = null;
        info["Labels"] = new JsonArray();
        info["Swarm"] = new JsonObject
        {
            ["NodeID"] = "",
            ["LocalNodeState"] = "inactive",
            ["ControlAvailable"] = false,
            ["Error"] = "",
        };
        info["SystemStatus"] = Describe(strategy, engines).Select(static line => new JsonArray([line.Name, line.Value])).ToJson();
        return info;
    }

    /// <summary>Lists the engines in the format that Classic Swarm tools parse.</summary>
    public static IEnumerable<(string Name, string Value)> Describe(PlacementStrategy strategy, IReadOnlyList<EngineStatus> engines)
    {
        yield return ("Strategy", strategy.ToString().ToLowerInvariant());
        yield return ("Nodes", Format(engines.Count));
        foreach (EngineStatus engine in engines)
        {
            yield return ($" {engine.Details?.Name ?? "(unknown)"}", engine.Address);
            yield return ("  └ ID", engine.Details?.Id ?? "");
            yield return (
                "  └ Status",
                engine.State switch
                {
                    EngineState.Ready => "Healthy",
                    EngineState.Gone => "Unhealthy",
                    _ => "Pending",
                }
            );
            if (engine.Problem.Length > 0)
            {
                yield return ("  └ Error", engine.Problem);
            }

            if (engine.Details is not { } details)
            {
                continue;
            }

            string all = Format(engine.Containers.Count);
            int running = Count(engine.Containers, "running");
            int paused = Count(engine.Containers, "paused");
            yield return (
                "  └ Containers",
                engine.State == EngineState.Ready
                    ? $"{all} ({running} Running, {paused} Paused, {engine.Containers.Count - running - paused} Stopped)"
                    : all
            );
            Resources resources = details.Description.Resources;
            yield return ("  └ Reserved CPUs", $"{FormatCpus(engine.Reserved.NanoCpus)} / {FormatCpus(resources.NanoCpus)}");
            yield return ("  └ Reserved Memory", $"{FormatSize(engine.Reserved.MemoryBytes)} / {FormatSize(resources.MemoryBytes)}");
            yield return ("  └ Labels", string.Join(", ", GetLabels(details)));
            yield return ("  └ ServerVersion", details.Version);
        }
    }

    private static IEnumerable<string> GetLabels(EngineDetails engine) =>
        engine
            .Description.Engine.Labels.Select(static label => $"{label.Key}={label.Value}")
            .Concat([
                $"kernelversion={engine.Kernel}",
                $"operatingsystem={engine.OperatingSystem}",
                $"ostype={engine.Description.Platform.Os}",
                $"storagedriver={engine.StorageDriver}",
            ])
            .Order(StringComparer.Ordinal);

    private static int Count(IEnumerable<string> containers, string state) => containers.Count(c => c == state);

    private static string Format(int number) => number.ToString(CultureInfo.InvariantCulture);

    private static string FormatCpus(long nanoCpus) => (nanoCpus / 1e9).ToString("0.##", CultureInfo.InvariantCulture);

    private static string FormatSize(long bytes)
    {
        double size = bytes;
        int unit = 0;
        for (; size >= 1024 && unit < SizeUnits.Length - 1; unit++)
        {
            size /= 1024;
        }

        return $"{size.ToString("0.###", CultureInfo.InvariantCulture)} {SizeUnits[unit]}";
    }
}
