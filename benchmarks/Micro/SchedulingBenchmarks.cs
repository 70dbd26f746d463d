// SPDX-License-Identifier: Apache-2.0
using BenchmarkDotNet.Attributes;
using Swarm.Api;
using Swarm.Scheduler;

namespace Micro;

/// <summary>
/// Measures how long it takes to schedule 10,000 tasks on 1,000 empty nodes, including adding the nodes and tasks to the queue.
/// </summary>
[MemoryDiagnoser]
public class SchedulingBenchmarks
{
    private SchedulingLoad _load = null!;

    /// <summary>The number of services.</summary>
    [Params(1, 100, 10_000)]
    public int Services { get; set; }

    /// <summary>
    /// The tasks' placement requirement: none, a constraint that one node in ten meets, a spread across zones, or more resources than any
    /// node has.
    /// </summary>
    [Params("plain", "constrained", "zones", "impossible")]
    public string Asking { get; set; } = "plain";

    /// <summary>Creates the nodes and tasks.</summary>
    [GlobalSetup]
    public void Setup() => _load = new SchedulingLoad(Services, change: Change);

    /// <summary>Adds all nodes and tasks to a new queue and runs it to completion.</summary>
    /// <returns>The number of placed tasks.</returns>
    [Benchmark]
    public int Schedule() => _load.Schedule(new PlacementOptions());

    private void Change(TaskSpec spec)
    {
        switch (Asking)
        {
            case "constrained":
                spec.Placement.Constraints.Add("node.labels.rack==rack9");
                break;
            case "zones":
                var zones = new SpreadOver { SpreadDescriptor = "node.labels.zone" };
                spec.Placement.Preferences.Add(new PlacementPreference { Spread = zones });
                break;
            case "impossible":
                spec.Resources.Reservations.NanoCpus = 33_000_000_000;
                break;
        }
    }
}
