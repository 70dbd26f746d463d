// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Links the tasks of sandboxes that have been resumed. The first task keeps the commands and their results, and the latest one runs them.
/// Runs only in the agent's mailbox.
/// </summary>
internal sealed class SandboxTasks(Func<string, TaskRunner?> find)
{
    private readonly Dictionary<string, TaskRunner> _latestByFirst = new(StringComparer.Ordinal);

    /// <summary>Finds the task whose container a task has resumed.</summary>
    public TaskRunner? FindFirst(ClusterTask task) => TaskSettings.GetResumedTaskId(task) is { } id ? find(id) : null;

    /// <summary>Finds the latest task that has resumed the same sandbox, which may be the task itself.</summary>
    public TaskRunner? FindLatest(ClusterTask task) => _latestByFirst.GetValueOrDefault(TaskSettings.GetResumedTaskId(task) ?? task.Id);

    public void Add(TaskRunner runner)
    {
        // Managers create a task only after the previous one has finished, or has been stopped before it could start.
        TaskManagerMachine machine = runner.Machine;
        bool mayRun = !machine.Status.State.IsTerminal() && (!machine.MustStop || machine.Status.State >= TaskState.Starting);
        if (mayRun && TaskSettings.GetResumedTaskId(machine.Task) is { } first)
        {
            _latestByFirst[first] = runner;
        }
    }

    public void Remove(TaskRunner runner)
    {
        if (FindLatest(runner.Machine.Task) == runner)
        {
            _latestByFirst.Remove(TaskSettings.GetResumedTaskId(runner.Machine.Task)!);
        }
    }
}
