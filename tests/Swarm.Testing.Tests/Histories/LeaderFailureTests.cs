// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;

namespace Swarm.Testing.Tests.Histories;

/// <summary>Fails the leader of a full cluster at each step of a request, which must still complete exactly once.</summary>
public sealed class LeaderFailureTests
{
    private const string Web = "web";

    [Fact]
    public void CreateService_AllTasksRun() =>
        new LeaderFailures
        {
            Request = static client => client.Services.CreateAsync(TestWorkload.Service(Web, 5)),
            Repeated = [SwarmErrorCode.AlreadyExists],
            FindProblem = static history => FindDifference(history, tasks: 5),
        }.Run();

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(Order.StopFirst)]
    [InlineData(Order.StartFirst)]
    public void UpdateService_EachTaskIsReplacedOnce(Order order) =>
        new LeaderFailures
        {
            Before = history => Create(history, 4, order),
            Request = static client => client.Services.EditAsync(Web, static spec => spec.Task.ForceUpdate = 1),
            FindProblem = static history =>
            {
                // A retried request that finds only new tasks leaves no update status.
                Service service = history.State.GetByName<Service>(Web)!;
                int updated = history.State.TasksByService(service.Id).Count(static t => t.IsActive() && t.Spec.ForceUpdate == 1);
                int started = history.Cluster.Workload.Started;
                if (service.UpdateStatus is { State: not UpdateStatus.Types.UpdateState.Completed } update)
                {
                    return $"the update is {update.State}";
                }

                if (updated != 4)
                {
                    return $"{updated} of 4 tasks have the new spec";
                }

                if (started != 8)
                {
                    return $"{started} tasks were started instead of 8";
                }

                return FindDifference(history, tasks: 4);
            },
        }.Run();

    [Fact]
    public void RemoveService_LeavesNothing() =>
        new LeaderFailures
        {
            Before = static history => Create(history, 6, Order.StopFirst),
            Request = static client => client.Services.RemoveAsync(Web),
            Repeated = [SwarmErrorCode.NotFound],
            FindProblem = static history => history.State.All<ClusterTask>().Any() ? "tasks are left" : FindDifference(history, tasks: 0),
        }.Run();

    private static void Create(HistoryCluster history, ulong replicas, Order order)
    {
        history.TryCall(() =>
            history.Client.Services.CreateAsync(
                TestWorkload.Service(Web, replicas, spec => spec.Update = new UpdateConfig { Order = order, Parallelism = 2 })
            )
        );
        history.Cluster.Converge(TimeSpan.FromMinutes(1));
    }

    private static string? FindDifference(HistoryCluster history, int tasks) =>
        history.Cluster.Workload.Running.Count == tasks
            ? ClusterInvariants.FindDifference(history.State, history.Cluster.Workload)
            : $"{history.Cluster.Workload.Running.Count} of {tasks} tasks run";
}
