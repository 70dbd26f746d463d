// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// A sandbox or run on this node. Its owner is the task that created the container, and each resume adds a task. The commands are stored
/// with the owner, and run in the current task. Runs only in the agent's mailbox.
/// </summary>
internal sealed class NodeSandbox(string id, Mailbox executorMailbox, SwarmAgentOptions options)
{
    private const string IncompleteMessage = "the sandbox's files are incomplete, because their restore was interrupted";

    private readonly List<TaskRunner> _tasks = [];
    private TaskRunner? _owner;
    private TaskRunner? _resumed;
    private FileUse? _use;

    /// <summary>Gets the owner's task ID.</summary>
    public string Id => id;

    /// <summary>Gets the mailbox for the controllers of all its tasks.</summary>
    public Mailbox ExecutorMailbox => executorMailbox;

    /// <summary>Gets the commands, or null while the node doesn't have the owner.</summary>
    public SandboxCommands? Commands { get; private set; }

    public bool IsEmpty => _tasks.Count == 0;

    /// <summary>Gets or sets whether a restore has changed the files, and has not finished.</summary>
    public bool AreFilesIncomplete { get; set; }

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
            _use?.Abort("the sandbox was resumed");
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

    /// <summary>Gets the task whose controller has the container: the active one, or else the last one that had it.</summary>
    /// <exception cref="SwarmException">The sandbox is being removed, or its executor is not ready.</exception>
    public TaskRunner GetContainerTask()
    {
        if (_owner is null || _owner.Machine.IsUnassigned || _owner.Machine.Task.DesiredState == TaskState.Remove)
        {
            throw TaskChannel.TaskGone(id);
        }

        // A resume can end before it gets as far as the container. After a restart, only the statuses say which ones did.
        IEnumerable<TaskRunner> candidates = _tasks.Where(other =>
            other != _owner
            && !other.Machine.IsUnassigned
            && (other.Machine.Status.Container is not null || (other == _resumed && IsActive(other)))
        );
        TaskRunner task = candidates.MaxBy(other => (other == _resumed, other.Machine.Task.Meta?.CreatedAt)) ?? _owner;
        return task.ControllerDecided.IsCompleted
            ? task
            : throw new SwarmException(SwarmErrorCode.Unavailable, $"task {task.Id} is not ready yet: its executor is starting");
    }

    /// <summary>Finds a task that is being prepared, started or stopped.</summary>
    public TaskRunner? FindChangingTask() =>
        _tasks.Find(static task =>
            IsActive(task) && (task.Machine.MustStop || !(task.Machine.Status.State == TaskState.Running || IsAwaitingRelease(task)))
        );

    /// <summary>Reserves the files for a capture through <see cref="GetContainerTask"/>, until <see cref="EndUse"/>.</summary>
    /// <param name="abort">Called with a reason if a task needs the container.</param>
    public void BeginCapture(bool allowsRunning, Action<string> abort)
    {
        if (!allowsRunning && _tasks.Exists(IsActive))
        {
            throw new SwarmException(SwarmErrorCode.Aborted, "the sandbox is running");
        }

        if (AreFilesIncomplete)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, IncompleteMessage);
        }

        _use = new FileUse(GetContainerTask(), IsRestore: false, abort);
    }

    /// <summary>Reserves the files for a restore through <see cref="GetContainerTask"/>, until <see cref="EndUse"/>.</summary>
    /// <param name="abort">Called with a reason if the task must stop.</param>
    public void BeginRestore(Action<string> abort)
    {
        if (GetContainerTask() != _owner || !IsAwaitingRelease(_owner))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"task {id} can be restored only when it is prepared and has never started"
            );
        }

        _use = new FileUse(_owner, IsRestore: true, abort);
    }

    public void EndUse()
    {
        _use = null;
        _tasks.ForEach(static task => task.Update(static _ => { }));
    }

    /// <summary>Gets whether a task may take a step now. If not, it is woken when that may have changed.</summary>
    public bool Allows(TaskRunner task, TaskStep step, DateTimeOffset now)
    {
        bool isStart = step.Operation == TaskOperation.Start;
        if (_use is null && isStart && AreFilesIncomplete)
        {
            task.Update(machine => machine.Reject(IncompleteMessage, now));
            return false;
        }

        bool isRemoval = step.Kind is TaskStepKind.Remove or TaskStepKind.Delete;
        if (_use is null || !(isRemoval || step is { Kind: TaskStepKind.Operate, Operation: not TaskOperation.Wait }))
        {
            return true;
        }

        // Removing a finished resume leaves the container alone, but disposes a controller that may be in use.
        if (isRemoval && task != _owner)
        {
            return task != _use.Task;
        }

        if (!(isStart && _use.IsRestore))
        {
            _use.Abort("the sandbox is being started, stopped or removed");
        }

        return false;
    }

    private static bool IsActive(TaskRunner task) => !task.Machine.SavedStatus.State.IsTerminal();

    private static bool IsAwaitingRelease(TaskRunner task) =>
        task.Machine is { SavedStatus.State: TaskState.Ready, Status.State: TaskState.Ready, MustStop: false };

    private sealed record FileUse(TaskRunner Task, bool IsRestore, Action<string> Abort);
}
