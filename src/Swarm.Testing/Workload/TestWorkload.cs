// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// Tracks which tasks are actually running across a test cluster, so tests can compare them with the managers' stored state. This class is
/// thread-safe.
/// </summary>
public sealed class TestWorkload
{
    /// <summary>The name under which this workload is registered with each node's in-process executor.</summary>
    public const string Name = "workload";

    /// <summary>The name of the secret that a task reads if it has any secret references.</summary>
    public const string SecretName = "workload-secret";

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, RunningTask> _running = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _startedIds = new(StringComparer.Ordinal);
    private long _version;
    private long _startedTwice;
    private long _secretsRead;
    private long _secretsMissing;

    /// <summary>Gets the currently running tasks, ordered by task ID.</summary>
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

    /// <summary>Gets the number of distinct tasks started so far.</summary>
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

    /// <summary>Gets the number of duplicate task starts. This should always be 0, because a node starts each task only once.</summary>
    public long StartedTwice => Interlocked.Read(ref _startedTwice);

    /// <summary>Gets the number of times a task successfully read the <see cref="SecretName"/> secret at startup.</summary>
    public long SecretsRead => Interlocked.Read(ref _secretsRead);

    /// <summary>
    /// Gets the number of times the <see cref="SecretName"/> secret was missing at task startup. This should always be 0, because nodes
    /// receive secrets before the tasks that need them.
    /// </summary>
    public long SecretsMissing => Interlocked.Read(ref _secretsMissing);

    /// <summary>Creates a spec for a service that runs this workload.</summary>
    /// <param name="name">The name of the service.</param>
    /// <param name="replicas">The number of replicas, or null for a global service.</param>
    /// <param name="configure">An optional callback to customize the spec.</param>
    /// <returns>The service spec.</returns>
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

    /// <summary>Registers the workload with a node's executor.</summary>
    /// <param name="node">The name of the node.</param>
    public void RegisterOn(InProcessExecutor executor, string node)
    {
        ArgumentNullException.ThrowIfNull(executor);
        executor.Register(Name, (context, stop) => RunAsync(node, context, stop));
    }

    /// <summary>Makes a running task fail.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <returns>False if the task is not running; otherwise, true.</returns>
    public bool Fail(string taskId)
    {
        RunningTask? task;
        lock (_gate)
        {
            task = _running.GetValueOrDefault(taskId);
        }

        return task?.Failure.TrySetException(new InvalidOperationException("the test made this task fail")) ?? false;
    }

    /// <summary>Completes a running task successfully, simulating a finished batch job.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <returns>False if the task is not running; otherwise, true.</returns>
    public bool Complete(string taskId)
    {
        RunningTask? task;
        lock (_gate)
        {
            task = _running.GetValueOrDefault(taskId);
        }

        return task?.Failure.TrySetResult() ?? false;
    }

    /// <summary>Stops tracking a crashed node's tasks.</summary>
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

    internal static bool IsRunBy(Service service) =>
        service.Spec.Task is { RuntimeCase: TaskSpec.RuntimeOneofCase.Generic } task
        && task.Generic.Payload?.TryUnpack(out Api.Ext.InProcessSpec spec) == true
        && spec.Name == Name;

    // Raised on the task's thread after it starts or stops.
    internal event Action? Changed;

    internal void RaiseChanged() => Changed?.Invoke();

    // Incremented whenever a task starts or stops.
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
