// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Testing.Tests.Histories;

/// <summary>
/// Fails the leader of a full cluster at each step of a job, a schedule, a secret update, a rebalance, a volume move and a root rotation.
/// The next leader must finish the work without repeating any of it.
/// </summary>
public sealed class FeatureFailureTests
{
    private const string Name = "work";

    [Fact]
    public void Job_EachPartIsDoneOnce() =>
        new LeaderFailures
        {
            Request = static client =>
                client.Services.CreateAsync(
                    TestWorkload.Service(Name, null, static s =>
                        s.ReplicatedJob = new ReplicatedJob { MaxConcurrent = 2, TotalCompletions = 5 }
                    )
                ),
            Repeated = [SwarmErrorCode.AlreadyExists],
            EachSecond = CompleteAll,
            FindProblem = static history =>
            {
                int completed = history.State.All<ClusterTask>().Count(static t => t.ObservedState() == TaskState.Complete);
                if (completed != 5)
                {
                    return $"{completed} of 5 parts are complete";
                }

                if (history.Cluster.Workload.Started != 5)
                {
                    return $"{history.Cluster.Workload.Started} tasks were started for 5 parts";
                }

                return null;
            },
        }.Run();

    [Fact]
    public void Schedule_StartsOneRunEachMinute() =>
        new LeaderFailures
        {
            Request = static client => client.Services.CreateAsync(TestWorkload.Service(Name, null, static s =>
                    {
                        s.ReplicatedJob = new ReplicatedJob { MaxConcurrent = 1, TotalCompletions = 1 };
                        BatchJobSchedule.Write(s.Annotations, "* * * * *");
                    })),
            Repeated = [SwarmErrorCode.AlreadyExists],
            EachSecond = CompleteAll,
            FindProblem = static history =>
            {
                DateTimeOffset[] runs =
                [
                    .. history
                        .State.All<ClusterTask>()
                        .OrderBy(static t => t.GetRun())
                        .Select(static t => t.Meta.CreatedAt.ToDateTimeOffset()),
                ];
                if (runs.Length < 3)
                {
                    return $"only {runs.Length} runs have started";
                }

                if (runs.Zip(runs.Skip(1)).All(static pair => MinuteOf(pair.Second) - MinuteOf(pair.First) == 1))
                {
                    return null;
                }

                return $"the runs started at {string.Join(", ", runs.Select(static r => $"{r:HH:mm:ss}"))}";
            },
        }.Run();

    [Fact]
    public void NewVersionOfASecret_ServiceIsUpdatedOnce() =>
        new LeaderFailures
        {
            Before = static history =>
            {
                history.TryCall(() =>
                    history.Client.Secrets.CreateAsync(
                        new SecretSpec
                        {
                            Annotations = new Annotations { Name = TestWorkload.SecretName },
                            Data = ByteString.CopyFromUtf8("1"),
                        }
                    )
                );
                string id = history.State.All<Secret>().Single().Id;
                Create(history, 3, spec =>
                {
                    spec.Annotations.Labels[DataVersion.GetFollowLabel(ResourceType.Secret, TestWorkload.SecretName)] =
                        LatestVersions.Value;
                    spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = id, ResourceType = ResourceType.Secret });
                });
            },

            // A retried request must not create a third version.
            Request = static client => client.Secrets.CreateAsync(Version(2)),
            Repeated = [SwarmErrorCode.AlreadyExists],
            FindProblem = static history =>
            {
                string? next = history.State.GetByName<Secret>(Version(2).Annotations.Name)?.Id;
                int updated = history
                    .State.All<ClusterTask>()
                    .Count(t => t.ObservedState() == TaskState.Running && t.Spec.ResourceReferences.Any(r => r.ResourceId == next));
                if (updated != 3)
                {
                    return $"{updated} of 3 tasks have the new version";
                }

                if (history.Cluster.Workload.Started != 6)
                {
                    return $"{history.Cluster.Workload.Started} tasks were started instead of 6";
                }

                return ClusterInvariants.FindDifference(history.State, history.Cluster.Workload);
            },
        }.Run();

    [Fact]
    public void Rebalance_NodesHaveTheSameNumberOfTasks() =>
        new LeaderFailures
        {
            Before = static history =>
            {
                // All tasks start on two of the three nodes.
                Node late = history.State.All<Node>().Single(static n => n.Description.Hostname == "node-3");
                history.TryCall(() => history.Client.Nodes.UpdateAsync(late.Id, static spec => spec.Availability = Availability.Pause));
                Create(history, 9);
                history.TryCall(() => history.Client.Nodes.UpdateAsync(late.Id, static spec => spec.Availability = Availability.Active));
            },
            Request = static async client =>
            {
                RebalancePlan plan = await client.Rebalancing.GetPlanAsync();
                if (plan.Moves.Count > 0)
                {
                    await client.Rebalancing.StartAsync(plan);
                }
            },
            Repeated = [SwarmErrorCode.FailedPrecondition],
            FindProblem = static history =>
            {
                int[] tasks = [.. history.Cluster.Workload.Running.GroupBy(static t => t.Node).Select(static node => node.Count())];
                if (!tasks.SequenceEqual([3, 3, 3]))
                {
                    return $"the nodes have {string.Join(", ", tasks)} tasks";
                }

                if (history.Cluster.Workload.Started != 12)
                {
                    return $"{history.Cluster.Workload.Started} tasks were started instead of 12";
                }

                return ClusterInvariants.FindDifference(history.State, history.Cluster.Workload);
            },
        }.Run();

    [Fact]
    public void Volume_MovesToTheNextNodeOfItsTask()
    {
        const string data = "data";
        string first = "";
        new LeaderFailures
        {
            Before = history =>
            {
                history.TryCall(() =>
                    history.Client.Volumes.CreateAsync(Swarm.Core.VolumeBuilder.Create(data, SimulatedStorage.PluginName))
                );
                Create(history, 1, static spec =>
                    spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = data, ResourceType = ResourceType.Volume })
                );
                first = Assert.Single(history.Cluster.Workload.Running).Node;
            },
            Request = async client =>
                await client.Nodes.UpdateAsync((await client.Nodes.ResolveAsync(first)).Id, static spec =>
                    spec.Availability = Availability.Drain
                ),
            FindProblem = history =>
            {
                IReadOnlyList<string> nodes = history.Storage.NodesOf(data);
                if (history.Cluster.Workload.Running is not [{ } task])
                {
                    return $"{history.Cluster.Workload.Running.Count} tasks run";
                }

                if (task.Node == first)
                {
                    return "the task still runs on the drained node";
                }

                if (nodes is not [{ } node] || node != task.Node)
                {
                    return $"the volume is available on {string.Join(", ", nodes)}";
                }

                if (history.Cluster.Workload.Started != 2)
                {
                    return $"{history.Cluster.Workload.Started} tasks were started instead of 2";
                }

                return ClusterInvariants.FindDifference(history.State, history.Cluster.Workload);
            },
        }.Run();
    }

    [Fact]
    public void RootCertificate_IsReplacedAndAllNodesStayReady() =>
        new LeaderFailures
        {
            Before = static history => Create(history, 3),
            Request = static async client =>
            {
                Cluster cluster = await client.Clusters.ResolveAsync(SwarmDefaults.ClusterName);
                await client.Clusters.UpdateAsync(cluster.Id, static spec => (spec.CaConfig ??= new CAConfig()).ForceRotate = 1);
            },
            Timeout = TimeSpan.FromMinutes(15),
            FindProblem = static history =>
            {
                RootCA root = history.State.GetByName<Cluster>(SwarmDefaults.ClusterName)!.RootCa;
                if (root.LastForcedRotation != 1 || root.RootRotation is not null)
                {
                    return "the former root is still in use";
                }

                if (history.State.All<Node>().Any(static n => n.Status.State != NodeStatus.Types.State.Ready))
                {
                    return "a node is not READY";
                }

                if (history.Cluster.Workload.Started != 3)
                {
                    return "a task was started again";
                }

                return ClusterInvariants.FindDifference(history.State, history.Cluster.Workload);
            },
        }.Run();

    private static long MinuteOf(DateTimeOffset time) => time.Ticks / TimeSpan.TicksPerMinute;

    private static SecretSpec Version(int number)
    {
        var spec = new SecretSpec { Annotations = new Annotations(), Data = ByteString.CopyFromUtf8($"{number}") };
        new DataVersion(TestWorkload.SecretName, number).ApplyTo(spec.Annotations);
        return spec;
    }

    private static void Create(HistoryCluster history, ulong replicas, Action<ServiceSpec>? change = null)
    {
        history.TryCall(() => history.Client.Services.CreateAsync(TestWorkload.Service(Name, replicas, change)));
        history.Cluster.Converge(TimeSpan.FromMinutes(1));
    }

    private static void CompleteAll(HistoryCluster history)
    {
        foreach (RunningTask task in history.Cluster.Workload.Running)
        {
            history.Cluster.Workload.Complete(task.TaskId);
        }
    }
}
