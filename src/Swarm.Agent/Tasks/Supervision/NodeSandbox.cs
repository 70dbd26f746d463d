// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// A sandbox or run on this node. Its owner is the task that created the container, and each resume adds a task. The commands are stored
/// with the owner, and run in the current task. Runs only in the agent's mailbox.
/// </summary>
internal sealed class NodeSandbox(string id, Mailbox executorMailbox, SwarmAgentOptions options)
{
    private readonly List<TaskRunner> _tasks = [];
    private TaskRunner? _owner;
    private TaskRunner? _resumed;

    /// <summary>Gets the owner's task ID.</summary>
    public string Id => id;

    /// <summary>Gets the mailbox for the controllers of all its tasks.</summary>
    public Mailbox ExecutorMailbox => executorMailbox;

    /// <summary>Gets the commands, or null while the node doesn't have the owner.</summary>
    public SandboxCommands? Commands { get; private set; }

    public bool IsEmpty => _tasks.Count == 0;

    private TaskRunner? Current => _resumed ?? _owner;

    public static string GetId(ClusterTask task) => TaskSettings.GetResumedTaskId(task) ?? task.Id;

    public void Add(TaskRunner runner)
    {
        _tasks.Add(runner);
        TaskManagerMachine machine = runner.Machine;
        if (runner.Id == id)
        {
            _owner = runner;
            Commands = new SandboxCommands(runner.Supervisor!.Scope, runner.Supervisor.Blobs, () => Current?.Controller, options)
            {
                IsTaskRunning = () => Current?.Supervisor!.IsRunning == true,
                SurvivesReboot = TaskSettings.IsSuspendable(machine.Task),
            };
        }
        else if (!machine.Status.State.IsTerminal() && (!machine.MustStop || machine.Status.State >= TaskState.Starting))
        {
            // Managers create a task only after the previous one has finished, or has been stopped before it could start.
            _resumed = runner;
        }
    }

    public void Remove(TaskRunner runner)
    {
        _tasks.Remove(runner);
        if (runner == _owner)
        {
            _owner = null;
            Commands = null;
        }
        else if (runner == _resumed)
        {
            _resumed = null;
        }
    }

    /// <summary>Waits until the current task has its controller, in which the commands of an earlier agent may be running.</summary>
    public Task WhenControllerDecidedAsync() => _resumed?.ControllerDecided ?? Task.CompletedTask;

    /// <summary>Gets the commands if they run in this task.</summary>
    public SandboxCommands? FindCommandsIn(string taskId) => Current?.Id == taskId ? Commands : null;

    /// <summary>Gets the commands, once those of an earlier agent are known.</summary>
    public async Task<SandboxCommands> GetCommandsAsync(CancellationToken closed)
    {
        SandboxCommands commands = Commands
            ?? throw new SwarmException(SwarmErrorCode.Unavailable, "the node has not received the sandbox's first task yet");
        await _owner!.Supervisor!.WhenBegunAsync(closed);
        return commands;
    }
}
