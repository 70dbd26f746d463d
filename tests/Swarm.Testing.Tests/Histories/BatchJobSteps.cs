// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Testing.Tests.Histories;

/// <summary>User requests for batch jobs and scheduled jobs, and the completion of their tasks.</summary>
internal static class BatchJobSteps
{
    private const int MaxJobs = 3;
    private static readonly TimeSpan TimeToEnd = TimeSpan.FromMinutes(10);

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("create a job", 4, static history => Create(history, hasSchedule: false)),
        new("create a scheduled job", 2, static history => Create(history, hasSchedule: true)),
        new("run a job again", 3, RunAgain),
        new("tasks of jobs complete", 10, static history => Complete(history, all: false)),
    ];

    /// <summary>
    /// Waits until all nodes are ready, then completes job tasks until every job's last run has finished. Removes scheduled jobs. All nodes
    /// must be running and active.
    /// </summary>
    public static void End(HistoryCluster history)
    {
        foreach (Service job in history.Services(static s => BatchJobSchedule.Find(s.Spec) is not null).ToList())
        {
            history.TryCall(() => history.Client.Services.RemoveAsync(job.Id), SwarmErrorCode.NotFound);
        }

        // A global job also starts a task on a node that becomes ready later, and nothing would complete that task.
        history.Require(
            history.RunUntil(() => history.Cluster.Nodes.All(node => IsReady(history, node)), TimeToEnd),
            $"not all nodes are ready after {TimeToEnd}"
        );

        DateTimeOffset end = history.Cluster.Loop.Now + TimeToEnd;
        while (history.Services(static s => s.IsBatchJob()).FirstOrDefault(job => !HasEnded(history, job)) is { } waiting)
        {
            history.Require(history.Cluster.Loop.Now < end, $"the job {waiting.Spec.Annotations.Name} does not end: {waiting.JobStatus}");
            Complete(history, all: true);
            history.RunFor(TimeSpan.FromSeconds(1));
        }
    }

    private static bool Create(HistoryCluster history, bool hasSchedule)
    {
        if (history.Services(static s => s.IsBatchJob()).Count() >= MaxJobs)
        {
            return false;
        }

        SeededRandom random = history.Random;
        ServiceSpec spec = TestWorkload.Service(history.NewName("job"), null, s =>
        {
            if (random.Next(3) > 0)
            {
                s.ReplicatedJob = new ReplicatedJob
                {
                    MaxConcurrent = 1 + (ulong)random.Next(3),
                    TotalCompletions = 1 + (ulong)random.Next(5),
                };
            }
            else
            {
                s.GlobalJob = new GlobalJob();
            }

            s.Task.Restart = new RestartPolicy { Condition = Condition.OnFailure, Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)) };
            if (hasSchedule)
            {
                BatchJobSchedule.Write(s.Annotations, "* * * * *", overlap: (CronOverlap)random.Next(3));
            }
        });
        history.TryCall(() => history.Client.Services.CreateAsync(spec), SwarmErrorCode.AlreadyExists);
        return true;
    }

    private static bool RunAgain(HistoryCluster history)
    {
        if (history.Pick(history.Services(static s => s.IsBatchJob())) is not { } job)
        {
            return false;
        }

        history.TryCall(
            () => history.Client.Services.EditAsync(job.Id, static spec => spec.Task.ForceUpdate++),
            SwarmErrorCode.OutOfSequence
        );
        return true;
    }

    private static bool Complete(HistoryCluster history, bool all)
    {
        bool completed = false;
        foreach (RunningTask task in history.Cluster.Workload.Running)
        {
            if ((all || history.Random.Next(2) == 0) && history.State.Get<Service>(task.ServiceId) is { } service && service.IsBatchJob())
            {
                completed |= history.Cluster.Workload.Complete(task.TaskId);
            }
        }

        return completed;
    }

    private static bool IsReady(HistoryCluster history, SimulatedClusterNode node) =>
        history.State.Get<Node>(node.Node!.NodeId)?.Status?.State == NodeStatus.Types.State.Ready;

    private static bool HasEnded(HistoryCluster history, Service job)
    {
        ClusterTask[] tasks = [.. history.State.TasksByService(job.Id).Where(t => t.GetRun() == job.GetRun())];
        IEnumerable<ClusterTask> completed = tasks.Where(static t => t.ObservedState() == TaskState.Complete);

        // A slot can be completed twice if a lost node finishes its task after another node has been given a replacement.
        bool isComplete = job.Spec.ReplicatedJob is { } replicated
            ? completed.Select(static t => t.Slot).Distinct().Count() == (int)replicated.TotalCompletions
            : history
                .State.All<Node>()
                .Where(static n => n.Status?.State == NodeStatus.Types.State.Ready)
                .All(node => completed.Any(t => t.NodeId == node.Id));
        return isComplete && !Array.Exists(tasks, static t => t.IsActive());
    }
}
