// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Limits how many of a caller's runs and sandboxes are starting. Creating one is much cheaper than starting it, so the backlog would
/// otherwise build up on the nodes, ahead of everyone else's tasks. A new leader starts counting from zero. Thread-safe.
/// </summary>
internal sealed class StartingRuns(TimeProvider time)
{
    public const int MinLimit = 64;
    private const int LimitPerNode = 16;

    // A start that takes longer is waiting for something other than the CPU, such as an image.
    public static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, List<Start>> _byCaller = new(StringComparer.Ordinal);

    /// <summary>Counts a new run. The caller must set its <see cref="Start.TaskId"/>, even if the creation fails.</summary>
    /// <exception cref="SwarmException">Too many of this caller's runs are starting.</exception>
    public Start Add(string caller, Func<IStoreReader> getState)
    {
        lock (_byCaller)
        {
            if (!_byCaller.TryGetValue(caller, out List<Start>? starts))
            {
                _byCaller.Where(other => IsOld(other.Value[^1])).ToList().ForEach(other => _byCaller.Remove(other.Key));
                starts = [];
                _byCaller.Add(caller, starts);
            }

            int limit = Math.Max(MinLimit, LimitPerNode * getState().Count<Node>());
            if (starts.Count >= limit)
            {
                // Read the state after the task ID, so that it includes the task.
                starts.RemoveAll(start => IsOld(start) || (start.TaskId is { } id && !IsStarting(getState().Get<ClusterTask>(id))));
            }

            if (starts.Count < limit)
            {
                starts.Add(new Start(time.GetTimestamp()));
                return starts[^1];
            }
        }

        throw LoadShedding.Reject(
            "run",
            "too many of this caller's runs and sandboxes are still starting, so this one was not created. Try again later, or add nodes"
        );
    }

    // A task without a node is waiting for capacity, and costs the nodes nothing.
    private static bool IsStarting(ClusterTask? task) =>
        task is { NodeId.Length: > 0, Status.State: < TaskState.Running, DesiredState: < TaskState.Shutdown };

    private bool IsOld(Start start) => time.GetElapsedTime(start.Timestamp) >= MaxStartTime;

    internal sealed class Start(long timestamp)
    {
        public long Timestamp => timestamp;

        /// <summary>Gets or sets the task's ID once it is committed, or an empty string if no task was created.</summary>
        public string? TaskId { get; set; }
    }
}
