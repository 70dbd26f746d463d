// SPDX-License-Identifier: Apache-2.0
// Places five tasks on three machines without running a cluster. Each task needs one CPU on a machine that isn't too hot.
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Samples.Placement;
using Swarm.Scheduler;

const long Cpu = 1_000_000_000;
var nodes = new NodeSet(new PlacementOptions().WithPlugins([new TemperatureFilter()]));
nodes.AddOrUpdateNode(CreateNode("small", cpus: 1, celsius: "40"));
nodes.AddOrUpdateNode(CreateNode("large", cpus: 3, celsius: "55"));
nodes.AddOrUpdateNode(CreateNode("hot", cpus: 8, celsius: "90"));

var spec = new TaskSpec { Resources = new() { Reservations = new() { NanoCpus = Cpu } } };
ClusterTask[] tasks =
[
    .. Enumerable
        .Range(1, 5)
        .Select(i => new ClusterTask
        {
            Id = $"render.{i}",
            ServiceId = "render",
            Spec = spec,
        }),
];
foreach (PlacementDecision decision in new TaskPlacer(nodes).Place(tasks, DateTimeOffset.UtcNow))
{
    Console.WriteLine($"{decision.Task.Id}: {decision.Failure?.Text ?? decision.NodeId}");
}

static Node CreateNode(string id, int cpus, string celsius) =>
    new()
    {
        Id = id,
        Spec = new() { Annotations = new() { Labels = { [TemperatureFilter.Label] = celsius } } },
        Status = new() { State = NodeStatus.Types.State.Ready },
        Description = new() { Resources = new() { NanoCpus = cpus * Cpu } },
    };
