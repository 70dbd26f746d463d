// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent;

/// <summary>
/// Wraps an executor and tracks its most recent unexpected exception. Ordinary task failures, such as a missing image, are ignored. Runs
/// only in the agent's mailbox.
/// </summary>
internal sealed partial class MonitoredExecutor(IExecutor executor, TimeProvider time, ILogger logger)
{
    private const int MaxProblemLength = 500;

    // Faults expire because the failed call may never be made again, for example if its service was removed.
    private static readonly TimeSpan FaultLifetime = TimeSpan.FromMinutes(5);

    private (string Call, string Problem, long At)? _fault;

    /// <summary>Raised when a call changes <see cref="Problem"/>.</summary>
    public event Action? ProblemChanged;

    public IExecutor Executor => executor;

    public string Name { get; } = executor.RuntimeName;

    /// <summary>
    /// Gets a single-line description of the latest fault, or an empty string if it has expired or the same call has since succeeded.
    /// </summary>
    public string Problem => _fault is { } fault && time.GetElapsedTime(fault.At) < FaultLifetime ? fault.Problem : "";

    /// <summary>Determines whether the executor can run a task. Exceptions propagate only if the task specifies this runtime.</summary>
    public bool CanRun(ClusterTask task)
    {
        try
        {
            bool canRun = executor.CanRun(task);
            Record(nameof(CanRun), task.Id, null);
            return canRun;
        }
        catch (Exception e)
        {
            Record(nameof(CanRun), task.Id, e);
            if (RuntimePlugins.NameOf(task) == Name)
            {
                throw;
            }

            return false;
        }
    }

    public ITaskController CreateController(ClusterTask task, ITaskDependencies dependencies)
    {
        try
        {
            ITaskController controller = executor.CreateController(task, dependencies)
                ?? throw new InvalidOperationException($"the executor '{Name}' returned null instead of a task controller");
            Record(nameof(CreateController), task.Id, null);
            return controller;
        }
        catch (Exception e)
        {
            Record(nameof(CreateController), task.Id, e);
            throw;
        }
    }

    /// <summary>Records the outcome of a call. A null <paramref name="error"/> means success.</summary>
    public void Record(string call, string taskId, Exception? error)
    {
        if (error is null && _fault?.Call == call)
        {
            _fault = null;
            ProblemChanged?.Invoke();
        }
        else if (error is not (null or TaskControllerException or TaskExitException or SwarmException or OperationCanceledException))
        {
            string problem = UntrustedText.Sanitize(
                UntrustedText.Truncate($"{call} threw {error.GetType().Name}: {error.Message}", MaxProblemLength)
            );
            bool isNew = problem != Problem;
            _fault = (call, problem, time.GetTimestamp());
            if (isNew)
            {
                LogThrew(logger, Name, taskId, problem, error);
                ProblemChanged?.Invoke();
            }
        }
    }

    [LoggerMessage(
        EventId = 124,
        EventName = "ExecutorThrew",
        Level = LogLevel.Error,
        Message = "Executor {Executor} failed on task {TaskId}: {Problem}"
    )]
    private static partial void LogThrew(ILogger logger, string executor, string taskId, string problem, Exception error);
}
