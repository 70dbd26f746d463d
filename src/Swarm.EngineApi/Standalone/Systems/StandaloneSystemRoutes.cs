// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>The routes that describe the cluster, and the routes that one engine handles for all.</summary>
internal sealed class StandaloneSystemRoutes(StandaloneCluster cluster)
{
    // The first engine builds images. All requests of a build must reach the same engine.
    private static readonly string[] FirstEngine = ["/auth", "/build", "/build/cancel", "/session", "/grpc"];

    // All engines remove their unused objects.
    private static readonly string[] Prunes = ["/containers/prune", "/images/prune", "/networks/prune", "/volumes/prune", "/build/prune"];

    public static void Map(RouteGroup<StandaloneSystemRoutes> routes)
    {
        routes.Head("/_ping", static (_, request) => EngineEndpoint.WritePingAsync(request, "inactive"));
        routes.Get("/_ping", static (_, request) => EngineEndpoint.WritePingAsync(request, "inactive"));
        routes.Get("/info", static (r, request) => r.DescribeAsync(request));
        routes.Get("/version", static (r, request) => r.GetVersionAsync(request));
        routes.Get("/system/df", static (r, request) => r.SumAsync(request, HttpMethod.Get, "/system/df"));
        routes.Get("/events", static (r, request) => r.ReadEventsAsync(request));
        routes.Get("/distribution/" + StandaloneRequests.AnyPath, static (r, request) =>
            r.ForwardToFirstAsync(request, "/distribution/" + request.GetReference())
        );
        foreach (string path in FirstEngine)
        {
            routes.Post(path, (r, request) => r.ForwardToFirstAsync(request, path));
        }

        foreach (string path in Prunes)
        {
            routes.Post(path, (r, request) => r.SumAsync(request, HttpMethod.Post, path));
        }

        // Clients that try several kinds of objects continue after an error with "not supported".
        routes.Other(
            static (_, request) =>
                throw new EngineApiException(
                    StatusCodes.Status501NotImplemented,
                    $"{request.Http.Request.Method} {request.Http.Request.Path} is not supported: this is a cluster of Docker Engines without Swarm "
                        + "mode. For services, start swarmd without --standalone."
                )
        );
    }

    private Task GetVersionAsync(EngineRequest request) => request.WriteJsonAsync(ClusterVersion.Create(cluster.Describe()));

    private Task ReadEventsAsync(EngineRequest request) => EventMerger.SendAsync(cluster, request);

    private Task ForwardToFirstAsync(EngineRequest request, string path) => cluster.First.ForwardAsync(request, path);

    // Sends a request to all engines, and adds their results. An engine with many images needs minutes.
    private async Task SumAsync(EngineRequest request, HttpMethod method, string path)
    {
        var call = new EngineCall(method, path + request.Http.Request.QueryString);
        IReadOnlyList<EngineResult> results = await StandaloneCluster.SendAllAsync(
            request,
            cluster.GetReady(),
            call,
            Timeout.InfiniteTimeSpan
        );
        await request.WriteJsonAsync(ClusterUsage.Merge(results.Select(static r => (r.Engine, r.Json))));
    }

    // Also works if no engine responds, because the response explains why.
    private async Task DescribeAsync(EngineRequest request)
    {
        IReadOnlyList<EngineResult> infos = cluster.Members.Any(static m => m.Status.State == EngineState.Ready)
            ? await cluster.FindAllAsync(request, "/info")
            : [];
        await request.WriteJsonAsync(
            ClusterInfo.Merge(Environment.MachineName, cluster.Strategy, [.. infos.Select(static i => i.Json)], cluster.Describe())
        );
    }
}

/// <summary>
/// Describes the cluster like one large engine, for <c>docker info</c>. Also lists the engines, in the form of the first Swarm.
/// </summary>
internal static class ClusterInfo
{
    private static readonly string[] Sums = ["Images", "NCPU", "MemTotal"];
    private static readonly string[] SizeUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

    /// <summary>Merges the responses of the engines to <c>GET /info</c>.</summary>
    /// <param name="name">The name of this machine.</param>
    /// <param name="strategy">The strategy.</param>
    /// <param name="infos">The responses. Fields that have no sum have the value of the first engine.</param>
    /// <param name="engines">The states of all engines.</param>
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

        // These describe one engine only.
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

    /// <summary>Lists the engines. Programs that know the first Swarm read these lines.</summary>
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

/// <summary>Adds the results of several engines: the used disk space, and the objects that they removed.</summary>
internal static class ClusterUsage
{
    /// <summary>Merges objects. Numbers are added, and lists are joined. Other fields have the value of the first engine.</summary>
    public static JsonObject Merge(IEnumerable<(EngineDetails Engine, JsonNode Result)> results)
    {
        JsonObject? all = null;
        foreach ((EngineDetails engine, JsonNode result) in results)
        {
            AddNames(result, engine);
            if (all is null)
            {
                all = (JsonObject)result.DeepClone();
                continue;
            }

            foreach ((string name, JsonNode? value) in (JsonObject)result)
            {
                all[name] = Add(all[name], value);
            }
        }

        return all ?? new JsonObject();
    }

    private static JsonNode? Add(JsonNode? left, JsonNode? right) =>
        (left, right) switch
        {
            (JsonArray or null, JsonArray or null) => left is null && right is null
                ? null
                : left.AsItems().Concat(right.AsItems()).ToJson(),
            (JsonObject first, JsonObject second) => AddFields(first, second),
            (JsonValue first, JsonValue second) when first.TryGetValue(out long number) && second.TryGetValue(out long more) => number
                + more,
            _ => left?.DeepClone(),
        };

    private static JsonObject AddFields(JsonObject first, JsonObject second) =>
        new(
            first
                .Select(static field => field.Key)
                .Union(second.Select(static field => field.Key))
                .Select(name => KeyValuePair.Create(name, Add(first[name], second[name])))
        );

    private static void AddNames(JsonNode result, EngineDetails engine)
    {
        foreach (JsonObject container in result.GetItems("Containers").OfType<JsonObject>())
        {
            container["Names"] = container
                .GetItems("Names")
                .Select(name => (JsonNode?)ContainerList.AddEngine(name.AsText(), engine))
                .ToJson();
        }
    }
}
