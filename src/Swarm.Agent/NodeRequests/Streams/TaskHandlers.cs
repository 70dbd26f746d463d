// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Tasks;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Kind = Swarm.Api.Ext.TaskRequest.OperationOneofCase;

namespace Swarm.Agent.Requests;

/// <summary>Says who serves each operation on a task, and in which states. Runs only in the agent's mailbox.</summary>
internal static class TaskHandlers
{
    private static readonly Handler Unknown = InExecutor(static stream => stream.RefuseAsync());

    private static readonly Dictionary<Kind, Handler> Table = new()
    {
        [Kind.Start] = InSupervisor(static task => task.DeliverInputAsync, ignoresServices: true),
        [Kind.StartCommand] = InSupervisor(static task => task.StartCommandAsync),
        [Kind.ReadOutput] = InSupervisor(static task => task.ReadOutputAsync),
        [Kind.CancelCommand] = InSupervisor(static task => task.CancelCommandAsync),
        [Kind.Control] = InSupervisor(static task => task.ControlAsync),
        [Kind.ListCommands] = InSupervisor(static task => task.ListCommandsAsync),
        [Kind.ConfirmDomains] = InSupervisor(static task => task.ConfirmDomainsAsync),
        [Kind.ListRefusals] = InSupervisor(static task => task.ListRefusalsAsync),
        [Kind.Exec] = InExecutor(static stream => stream.ExecAsync()),
        [Kind.Connect] = InExecutor(static stream => stream.TunnelAsync()),
        [Kind.Upload] = InExecutor(static stream => stream.UploadAsync(), TaskState.Ready),
        [Kind.Download] = InExecutor(static stream => stream.DownloadAsync(), TaskState.Ready, outlivesTask: true),
        [Kind.ListFiles] = InExecutor(static stream => stream.ListAsync(), TaskState.Ready, outlivesTask: true),
        [Kind.MoveFile] = InExecutor(static stream => stream.MoveAsync()),
        [Kind.DeleteFile] = InExecutor(static stream => stream.DeleteAsync()),
    };

    private delegate Task Handler(TaskRunner task, TaskChannel channel, ILogger logger, CancellationToken closed);

    /// <summary>Serves a channel's operation.</summary>
    /// <exception cref="SwarmException">The operation failed.</exception>
    public static Task ServeAsync(TaskRunner task, TaskChannel channel, ILogger logger, CancellationToken closed) =>
        Table.GetValueOrDefault(channel.Request.OperationCase, Unknown)(task, channel, logger, closed);

    private static Handler InSupervisor(
        Func<TaskSupervisor, Func<TaskChannel, CancellationToken, Task>> select,
        bool ignoresServices = false
    ) =>
        async (task, channel, _, closed) =>
        {
            if (task.Supervisor is { Sandbox: not null } supervisor)
            {
                using CancellationTokenRegistration registration = supervisor.Scope.NotifyOn(closed);
                await supervisor.WhenBegunAsync(closed);
                await select(supervisor)(channel, closed);
            }
            else if (!ignoresServices)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"task {task.Id} is not a run or a sandbox");
            }
        };

    private static Handler InExecutor(
        Func<ExecutorStream, Task> operation,
        TaskState earliest = TaskState.Running,
        bool outlivesTask = false
    ) =>
        async (task, channel, logger, closed) =>
        {
            if (task.Controller is not { } controller || task.Machine.Status.State < earliest || IsTooLate())
            {
                throw NotRunning(task);
            }

            try
            {
                var stream = new ExecutorStream(
                    controller,
                    RuntimePlugins.NameOf(task.Machine.Task),
                    channel,
                    task.ExecutorMailbox,
                    logger
                );
                await task.ExecutorMailbox.RunAsync(() => stream.RunAsync(operation, closed));
            }
            catch (Exception) when (IsTooLate())
            {
                throw NotRunning(task);
            }
            catch (SwarmException e) when (e.InnerException is TaskExitException && TaskSettings.IsSuspendable(task.Machine.Task))
            {
                // The executor is the first to learn that the container has stopped.
                throw SandboxCommands.NotRunning();
            }

            bool IsTooLate() => IsSuspending(task) || (!outlivesTask && task.Machine.Status.State.IsTerminal());
        };

    private static SwarmException NotRunning(TaskRunner task)
    {
        TaskState state = task.Machine.Status.State;
        string message = $"task {task.Id} is not running. Its state is {state.ToString().ToUpperInvariant()}";
        return new SwarmException(SwarmErrorCode.FailedPrecondition, message)
        {
            Reason = state.IsTerminal() || IsSuspending(task) ? TaskChannel.TaskStoppedReason : null,
        };
    }

    private static bool IsSuspending(TaskRunner task) =>
        TaskSettings.IsSuspendable(task.Machine.Task) && (task.Machine.MustStop || task.Machine.Status.State.IsTerminal());
}
