// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Threading.Channels;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Load.Scale;

/// <summary>
/// The tasks on a simulated node. A task's first argument selects its behavior: wait, end, fail or hang. The second is its service's
/// creation time. Thread-safe.
/// </summary>
internal sealed class ThinTasks(NodeGroup group)
{
    private const int MaxStatusesPerReport = 1000;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, Entry> _tasks = [];
    private readonly HashSet<Entry> _unreported = [];
    private readonly Channel<bool> _changed = Channel.CreateBounded<bool>(1);

    /// <summary>Gets the number of "wait" tasks whose RUNNING state a manager has acknowledged.</summary>
    public int Running { get; private set; }

    public void Apply(AssignmentsMessage message)
    {
        lock (_gate)
        {
            if (message.Type == AssignmentsMessage.Types.Type.Complete)
            {
                _tasks.Keys.Except(message.Changes.Select(change => change.Assignment.Task?.Id ?? "")).ToList().ForEach(Remove);
            }

            foreach (AssignmentChange change in message.Changes.Where(change => change.Assignment.Task is not null))
            {
                if (change.Action == AssignmentChange.Types.AssignmentAction.Remove)
                {
                    Remove(change.Assignment.Task.Id);
                }
                else
                {
                    Update(change.Assignment.Task, message.Type == AssignmentsMessage.Types.Type.Complete);
                }
            }
        }

        _changed.Writer.TryWrite(true);
    }

    /// <summary>Reports state changes, one call at a time. Runs until an error occurs.</summary>
    public async Task ReportAsync(Dispatcher.DispatcherClient dispatcher, string sessionId, TimeSpan limit, CancellationToken closed)
    {
        while (true)
        {
            (Entry Task, TaskState State)[] batch;
            lock (_gate)
            {
                batch = [.. _unreported.Take(MaxStatusesPerReport).Select(task => (task, NextState(task)))];
            }

            if (batch.Length == 0)
            {
                await _changed.Reader.ReadAsync(closed);
                continue;
            }

            var request = new UpdateTaskStatusRequest { SessionId = sessionId };
            var now = Timestamp.FromDateTime(DateTime.UtcNow);
            foreach ((Entry task, TaskState state) in batch)
            {
                var status = new ClusterTaskStatus
                {
                    Timestamp = now,
                    State = state,
                    Message = "simulated",
                };
                status.Container = new ContainerStatus
                {
                    ContainerId = task.Id,
                    Pid = 1,
                    ExitCode = state == TaskState.Failed ? 1 : 0,
                };
                request.Updates.Add(new UpdateTaskStatusRequest.Types.TaskStatusUpdate { TaskId = task.Id, Status = status });
            }

            try
            {
                await dispatcher.UpdateTaskStatusAsync(request, deadline: DateTime.UtcNow + limit, cancellationToken: closed);
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded)
            {
                // Keep the session and retry, as a real agent does.
                await Task.Delay(TimeSpan.FromSeconds(1), closed);
                continue;
            }

            lock (_gate)
            {
                foreach ((Entry task, TaskState state) in batch.Where(report => _unreported.Contains(report.Task)))
                {
                    SetReported(task, state);

                    // Failing tasks from earlier steps restart continually, so exclude them.
                    if (state == task.Last && (task.Last == TaskState.Running || task.Created >= group.StepStart))
                    {
                        group.Record(Measured.LastState, task.Created);
                    }
                }
            }
        }
    }

    private TaskState NextState(Entry task) =>
        !group.Settings.AllStates || task.Target == TaskState.Shutdown
            ? task.Target
            : task.Reported switch
            {
                < TaskState.Accepted => TaskState.Accepted,
                TaskState.Accepted => TaskState.Preparing,
                TaskState.Preparing => TaskState.Ready,
                TaskState.Ready => TaskState.Starting,
                TaskState.Starting => TaskState.Running,
                _ => task.Target,
            };

    private void Update(ClusterTask assigned, bool isNewSession)
    {
        if (!_tasks.TryGetValue(assigned.Id, out Entry? task))
        {
            IList<string> args = assigned.Spec.Container.Args;
            TaskState last = args[0] switch
            {
                "end" => TaskState.Complete,
                "fail" => TaskState.Failed,
                "hang" => TaskState.Starting,
                _ => TaskState.Running,
            };
            _tasks[assigned.Id] = task = new Entry(assigned.Id, last, long.Parse(args[1], CultureInfo.InvariantCulture));
            if (last == TaskState.Running)
            {
                group.CountAssigned();
            }

            if (task.Created >= group.StepStart)
            {
                group.Record(Measured.Assigned, task.Created);
            }
        }

        // A SwarmKit manager acknowledges a report before storing it, so a new session may start with stale states.
        TaskState reported = isNewSession || task.Reported == TaskState.New ? assigned.Status.State : task.Reported;
        if (reported > TaskState.Running)
        {
            task.Target = reported;
        }
        else if (assigned.DesiredState > TaskState.Complete)
        {
            task.Target = TaskState.Shutdown;
        }
        else if (assigned.DesiredState < TaskState.Running)
        {
            task.Target = TaskState.Ready;
        }
        else
        {
            task.Target = task.Last;
        }

        SetReported(task, reported);
    }

    private void Remove(string id)
    {
        if (_tasks.Remove(id, out Entry? task))
        {
            SetReported(task, TaskState.Remove);
        }
    }

    private void SetReported(Entry task, TaskState state)
    {
        if (task.Last == TaskState.Running)
        {
            Running += (state == TaskState.Running ? 1 : 0) - (task.Reported == TaskState.Running ? 1 : 0);
        }

        task.Reported = state;
        _ = state < task.Target ? _unreported.Add(task) : _unreported.Remove(task);
    }

    private sealed class Entry(string id, TaskState last, long created)
    {
        public string Id => id;

        /// <summary>Gets the state that the task remains in unless a manager stops it.</summary>
        public TaskState Last => last;

        public long Created => created;

        public TaskState Target { get; set; }

        public TaskState Reported { get; set; }
    }
}
