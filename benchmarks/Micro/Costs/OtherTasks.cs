// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Micro.Costs;

/// <summary>Measures the cost of a single-task service in a cluster with many other tasks.</summary>
internal static class OtherTasks
{
    public static readonly int[] Counts = [1_000, 100_000, 1_000_000];

    private const int WarmUps = 100;
    private const int Runs = 7;
    private const int ServicesPerRun = 200;

    /// <summary>Measures creating a service and assigning its task. All runs share one leader, because setup is slow.</summary>
    public static Cost Measure(int others)
    {
        using var leader = new Leader();
        leader.CreateService(others);
        Service[] services = [.. Enumerable.Range(0, ServicesPerRun).Select(static i => CreateService($"small-{i}"))];
        void Create() => Array.ForEach(services, service => leader.Run(tx => tx.Create(service.ShallowCopy())));

        for (int i = 0; i < WarmUps; i++)
        {
            Create();
            Remove(leader, services);
        }

        List<Cost> costs = [];
        for (int i = 0; i < Runs; i++)
        {
            costs.Add(Cost.Of(Create).Per(ServicesPerRun));
            Remove(leader, services);
        }

        return Cost.Median(costs);
    }

    private static Service CreateService(string id) =>
        new()
        {
            Id = id,
            SpecVersion = new ObjectVersion { Index = 1 },
            Spec = new ServiceSpec
            {
                Annotations = new Annotations { Name = id },
                Task = new TaskSpec { Container = new ContainerSpec { Image = "web:1" } },
                Replicated = new ReplicatedService { Replicas = 1 },
            },
        };

    // The command fails if any task is unassigned.
    private static void Remove(Leader leader, Service[] services) =>
        leader.Run(tx =>
        {
            foreach (Service service in services)
            {
                tx.Remove<ClusterTask>(tx.TasksBySlot(service.Id, 1).Single(static t => t.ObservedState() == TaskState.Assigned).Id);
                tx.Remove<Service>(service.Id);
            }
        });
}
