// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Records the tasks that really run on all nodes of a test cluster. Tests compare them with the state that the managers store.
/// Thread-safe.
/// </summary>
public sealed class TestWorkload
{
    /// <summary>The name of this workload in the in-process executor of each node.</summary>
    public const string Name = "workload";

    /// <summary>The name of the secret that tasks read if they refer to any secret.</summary>
    public const string SecretName = "workload-secret";

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, RunningTask> _running = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _startedIds = new(StringComparer.Ordinal);
    private long _version;
    private long _startedTwice;
    private long _secretsRead;
    private long _secretsMissing;

    /// <summary>Gets the tasks that run now, ordered by task id.</summary>
    public IReadOnlyList<RunningTask> Running
    {
        get
        {
            lock (_gate)
            {
                return [.. _running.Values];
            }
        }
    }

    /// <summary>Gets the number of tasks that were started.</summary>
    public int Started
    {
        get
        {
            lock (_gate)
            {
                return _startedIds.Count;
            }
        }
    }

    /// <summary>Gets how often a task was started a second time. Must be 0, because a node starts each task only once.</summary>
    public long StartedTwice => Interlocked.Read(ref _startedTwice);

    /// <summary>Gets how often a task found its secret <see cref="SecretName"/> when it started.</summary>
    public long SecretsRead => Interlocked.Read(ref _secretsRead);

    /// <summary>
    /// Gets how often a task did not find its secret <see cref="SecretName"/> when it started. Must be 0, because a node receives secrets
    /// before the tasks that need them.
    /// </summary>
    public long SecretsMissing => Interlocked.Read(ref _secretsMissing);

    /// <summary>Creates the specification of a service whose tasks run this workload.</summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="replicas">The number of replicas; null for a global service.</param>
    /// <param name="configure">Changes the specification before it is returned.</param>
    /// <returns>The specification.</returns>
    public static ServiceSpec Service(string name, ulong? replicas, Action<ServiceSpec>? configure = null)
    {
        var spec = new ServiceSpec
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec { Generic = InProcessExecutor.Pack(new Api.Ext.InProcessSpec { Name = Name }) },
        };
        if (replicas is { } count)
        {
            spec.Replicated = new ReplicatedService { Replicas = count };
        }
        else
        {
            spec.Global = new GlobalService();
        }

        configure?.Invoke(spec);
        return spec;
    }

    /// <summary>Registers the workload with the executor of a node.</summary>
    /// <param name="node">The name of the node.</param>
    public void RegisterOn(InProcessExecutor executor, string node)
    {
        ArgumentNullException.ThrowIfNull(executor);
        executor.Register(Name, (context, stop) => RunAsync(node, context, stop));
    }

    /// <summary>Makes a running task fail.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <returns>False if the task does not run.</returns>
    public bool Fail(string taskId)
    {
        RunningTask? task;
        lock (_gate)
        {
            task = _running.GetValueOrDefault(taskId);
        }

        return task?.Failure.TrySetException(new InvalidOperationException("the test made this task fail")) ?? false;
    }

    /// <summary>Ends a running task without an error, as the work of a batch job does.</summary>
    /// <param name="taskId">The id of the task.</param>
    /// <returns>False if the task does not run.</returns>
    public bool Complete(string taskId)
    {
        RunningTask? task;
        lock (_gate)
        {
            task = _running.GetValueOrDefault(taskId);
        }

        return task?.Failure.TrySetResult() ?? false;
    }

    /// <summary>Removes the tasks of a crashed node.</summary>
    /// <param name="node">The name of the node.</param>
    public void Crash(string node)
    {
        lock (_gate)
        {
            _version++;
            foreach (string id in _running.Values.Where(t => t.Node == node).Select(t => t.TaskId).ToArray())
            {
                _running.Remove(id);
            }
        }
    }

    // Whether the tasks of a service run this workload.
    internal static bool IsRunBy(Service service) =>
        service.Spec.Task is { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic } task
        && task.Generic.Payload?.TryUnpack(out Api.Ext.InProcessSpec spec) == true
        && spec.Name == Name;

    // Raised after a task started or ended, on the thread of the task.
    internal event Action? Changed;

    internal void RaiseChanged() => Changed?.Invoke();

    // Increases when a task starts or ends.
    internal long Version => Interlocked.Read(ref _version);

    private static bool HasSecret(InProcessTaskContext context)
    {
        try
        {
            return context.GetSecret(SecretName) is { Length: > 0 };
        }
        catch (TaskControllerException)
        {
            return false;
        }
    }

    private async Task RunAsync(string node, InProcessTaskContext context, CancellationToken stop)
    {
        var running = new RunningTask(node, context.Task.ServiceId, context.Task.Slot, context.Task.Id);
        lock (_gate)
        {
            if (!_startedIds.Add(running.TaskId))
            {
                Interlocked.Increment(ref _startedTwice);
            }

            _running[running.TaskId] = running;
            _version++;
        }

        Changed?.Invoke();

        if (context.Task.Spec.ResourceReferences.Any(r => r.ResourceType == ResourceType.Secret))
        {
            Interlocked.Increment(ref HasSecret(context) ? ref _secretsRead : ref _secretsMissing);
        }

        context.WriteLine($"started on {node}");
        try
        {
            await using CancellationTokenRegistration registration = stop.Register(() => running.Failure.TrySetCanceled(stop));
            await running.Failure.Task;
        }
        finally
        {
            lock (_gate)
            {
                if (_running.GetValueOrDefault(running.TaskId) == running)
                {
                    _running.Remove(running.TaskId);
                    _version++;
                }
            }

            Changed?.Invoke();
        }
    }
}
