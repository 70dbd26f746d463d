// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Internal;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>
/// Starts the programs that clients want to run in the tasks of this node. Each program has its own connection to the manager, because the
/// session can change its connection at any time. Runs only in the agent's mailbox.
/// </summary>
/// <param name="options">The options of the agent.</param>
/// <param name="getRunning">Gets the running tasks of the node.</param>
/// <param name="connector">Connects to managers.</param>
/// <param name="mailbox">The mailbox of the agent.</param>
/// <param name="logger">Receives errors.</param>
/// <param name="stopping">Cancelled when the agent stops. This ends all programs.</param>
internal sealed partial class ExecRunner(
    SwarmAgentOptions options,
    Func<IEnumerable<TaskRunner>> getRunning,
    IRpcConnector connector,
    Mailbox mailbox,
    ILogger logger,
    CancellationToken stopping
)
{
    private int _running;

    /// <summary>Connects a program with its client, and starts it.</summary>
    /// <param name="manager">The address of the manager that sent the request.</param>
    /// <param name="execId">The id of the request.</param>
    internal void Run(string manager, string execId) => mailbox.Observe(RunInBackgroundAsync(manager, execId));

    private async Task RunInBackgroundAsync(string manager, string execId)
    {
        _running++;
        try
        {
            await using IRpcConnection connection = connector.Connect(manager, SwarmAgentOptions.ManagerServerName);
            using AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call = new NodeRequests.NodeRequestsClient(
                connection.Invoker
            ).ServeExec(cancellationToken: stopping);
            await call.RequestStream.WriteAsync(new ServeExecRequest { ExecId = execId });
            if (await call.ResponseStream.MoveNext(stopping) && call.ResponseStream.Current.Start is { } start)
            {
                await RunAsync(start, call);
            }
        }
        catch (Exception e)
        {
            // The client or the manager has disconnected, or the executor's code failed. Only this program is affected.
            if (!stopping.IsCancellationRequested)
            {
                LogEnded(logger, ErrorText.Of(e));
            }
        }
        finally
        {
            _running--;
        }
    }

    /// <summary>Checks whether an exception of a call means that the client or the manager has disconnected.</summary>
    internal static bool IsDisconnected(Exception e) =>
        e is RpcException or OperationCanceledException or InvalidOperationException or IOException;

    private async Task RunAsync(ExecStart start, AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call)
    {
        TaskRunner? task = getRunning().FirstOrDefault(runner => runner.Id == start.TaskId);
        if (FindRejection(start.TaskId, task) is { } rejection)
        {
            await RejectAsync(call, rejection);
            return;
        }

        string executor = RuntimePlugins.NameOf(task!.Machine.Task);
        void OnCallbackError(Exception error) => CancellationGuard.LogCallbackThrew(logger, executor, error);
        using var guard = new CancellationGuard(OnCallbackError, stopping);

        // The executor's code can block its thread, so everything else runs in the mailbox of the task.
        await task.ExecutorMailbox.RunAsync(async () =>
        {
            ITaskExec exec;
            try
            {
                exec = await ((ITaskExecSource)task.Controller!).StartExecAsync(start, guard.Token);
            }
            catch (Exception e)
            {
                // The executor's code failed. Only this program is affected.
                await RejectAsync(call, e.Message.ReplaceLineEndings(" "));
                return;
            }

            await using (exec)
            {
                await new ExecSession(exec, call, task.ExecutorMailbox, OnCallbackError).RunAsync(guard.Token);
            }
        });
    }

    // Returns null if the program can start.
    private string? FindRejection(string taskId, TaskRunner? task) =>
        task switch
        {
            _ when options.MaxExecs == 0 => "this node does not allow programs in its tasks",
            _ when _running > options.MaxExecs =>
                $"this node already runs {options.MaxExecs} programs for clients, which is the maximum. End one first",
            null => $"task {taskId} does not run on this node any longer",
            { ControllerDecided.IsCompleted: false } =>
                $"task {taskId} is not ready yet, because the node still removes the leftovers of old tasks. Try again later",
            { Controller: not ITaskExecSource } =>
                $"tasks of the runtime '{RuntimePlugins.NameOf(task.Machine.Task)}' cannot run more programs",
            _ => null,
        };

    private async Task RejectAsync(AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call, string rejection)
    {
        await call.RequestStream.WriteAsync(new ServeExecRequest { Rejection = rejection });
        while (await call.ResponseStream.MoveNext(stopping))
        {
            // The manager ends the call when it has received the message. The input of the client is not needed.
        }
    }

    [LoggerMessage(
        EventId = 141,
        EventName = "ExecInterrupted",
        Level = LogLevel.Debug,
        Message = "A program that a client started in a task was interrupted: {Reason}"
    )]
    private static partial void LogEnded(ILogger logger, string reason);
}
