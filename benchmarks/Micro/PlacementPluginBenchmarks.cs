// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Api;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Micro;

/// <summary>
/// Compares default placement of 10,000 tasks on 1,000 nodes against a score plugin and the "binpack" strategy. A score plugin should at
/// most double the time.
/// </summary>
[MemoryDiagnoser]
public class PlacementPluginBenchmarks
{
    private readonly PlacementOptions _options = new();
    private readonly PlacementOptions _scoredOptions = new PlacementOptions().WithPlugins([new PreferRack()]);
    private SchedulingLoad _load = null!;
    private SchedulingLoad _binPackedLoad = null!;

    /// <summary>The number of services.</summary>
    [Params(1, 100, 10_000)]
    public int Services { get; set; }

    /// <summary>Creates the nodes and tasks.</summary>
    [GlobalSetup]
    public void Setup()
    {
        _load = new SchedulingLoad(Services);
        _binPackedLoad = new SchedulingLoad(Services, new Annotations { Labels = { [TaskSettings.BinPackLabel.Name] = "binpack" } });
    }

    /// <summary>Schedules the tasks without custom plugins.</summary>
    /// <returns>The number of placed tasks.</returns>
    [Benchmark(Baseline = true)]
    public int Plain() => _load.Schedule(_options);

    /// <summary>Schedules the tasks with a plugin that reads a label on each node.</summary>
    /// <returns>The number of placed tasks.</returns>
    [Benchmark]
    public int Scored() => _load.Schedule(_scoredOptions);

    /// <summary>Schedules the tasks with the "binpack" strategy.</summary>
    /// <returns>The number of placed tasks.</returns>
    [Benchmark]
    public int BinPacked() => _binPackedLoad.Schedule(_options);

    private sealed class PreferRack : IScorePlugin
    {
        public string Name => "rack";

        public int Score(PlacementContext context, NodeInfo node) => node.GetLabel("rack") == "rack9" ? 100 : 0;
    }
}
