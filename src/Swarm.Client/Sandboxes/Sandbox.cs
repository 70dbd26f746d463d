// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>A container or process that your application owns. Get one from <see cref="SwarmClient.Sandboxes"/>. Thread-safe.</summary>
/// <remarks>
/// A handle always refers to the same instance, even if its ID is reused later. Calls wait through elections and node restarts. They throw
/// <see cref="SandboxStoppedException"/> if the sandbox is gone, and <see cref="SwarmException"/> for other failures.
/// </remarks>
public partial class Sandbox
{
    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected Sandbox() { }

    internal Sandbox(SwarmClient client, SandboxSession session)
    {
        Client = client;
        Session = session;
        Renewer = new IdleRenewer(session);
    }

    /// <summary>Gets the ID that your application chose.</summary>
    public virtual string Id => Info.Id;

    /// <summary>Gets the ID of the underlying task, for use with <see cref="SwarmClient.Tasks"/>.</summary>
    public virtual string TaskId => Info.TaskId;

    /// <summary>Gets the last known state. <see cref="RefreshAsync"/> updates it.</summary>
    public virtual SandboxState State => (SandboxState)Info.State;

    /// <summary>Gets the last known details, such as the labels, the node and the expiration time. Do not modify them.</summary>
    public virtual SandboxInfo Info => Session.Info;

    private SwarmClient Client => field ?? throw TestDoubles.NotOverridden();

    private SandboxSession Session => field ?? throw TestDoubles.NotOverridden();

    private IdleRenewer Renewer => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Describes a container with no network, no capabilities, no new privileges, and memory and process limits.</summary>
    /// <param name="image">The image, which is pulled if the node does not have it.</param>
    /// <returns>A builder.</returns>
    public static SandboxBuilder Image(string image) =>
        new SandboxBuilder()
            .Configure(task => task.Image(image))
            .Container(static c => c.DropCapability("ALL").Security("no-new-privileges").Pull(PullPolicy.Missing));

    /// <summary>Describes a process on a node with the process executor. A process is not a security boundary.</summary>
    /// <param name="program">A path, or a name to look up in the node's <c>PATH</c>.</param>
    /// <param name="arguments">Its arguments. No shell is involved.</param>
    /// <returns>A builder.</returns>
    public static SandboxBuilder Process(string program, params string[] arguments) =>
        new SandboxBuilder().Configure(task => task.Process(p => p.Command(program, arguments).StopGracePeriod(TimeSpan.Zero)));

    /// <summary>Updates <see cref="State"/> and <see cref="Info"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when both properties are up to date.</returns>
    public virtual Task RefreshAsync(CancellationToken cancellationToken = default) => Session.RefreshAsync(0, cancellationToken);

    /// <summary>Waits until the sandbox is running and has passed its readiness check.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the sandbox is ready.</returns>
    public virtual async Task WaitUntilReadyAsync(CancellationToken cancellationToken = default)
    {
        await RefreshAsync(cancellationToken);
        await Session.WaitUntilReadyAsync(cancellationToken);
    }

    /// <summary>Runs a command at most once, and waits for its result. A nonzero exit code is not an exception.</summary>
    /// <param name="command">The program and its arguments. No shell is involved.</param>
    /// <param name="options">The input, timeout and other options.</param>
    /// <param name="cancellationToken">Detaches from a command that has an ID, and kills one that has none.</param>
    /// <returns>The outcome, exit code and output.</returns>
    public virtual Task<RunResult> ExecAsync(
        IReadOnlyList<string> command,
        CommandOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        SandboxTelemetry.MeasureAsync(SandboxTelemetry.Exec, Session.Calls.Time, span =>
            ExecCoreAsync(command, options, span, cancellationToken)
        );

    private async Task<RunResult> ExecCoreAsync(
        IReadOnlyList<string> command,
        CommandOptions? options,
        Activity? span,
        CancellationToken cancellationToken
    )
    {
        span?.SetTag(SandboxTelemetry.TaskIdTag, TaskId);
        ArgumentNullException.ThrowIfNull(command);
        options ??= new CommandOptions();
        CommandStart start = CreateCommand(command, options);
        var output = new OutputReader(Session.Calls, TaskId, start.Id, options.StandardOutput, options.StandardError);
        using IDisposable use = KeepAlive();
        bool hasStarted = false;
        try
        {
            await Session.OnRunningTaskAsync(
                () => SendAsync(new() { StartCommand = start }, options.Input, cancellationToken),
                cancellationToken
            );
            hasStarted = true;
            await Session.OnNodeAsync(() => output.ReadAsync(cancellationToken), cancellationToken);

            // A node that reconnects too late is told to stop the sandbox and reports a cancellation. Only the managers know it was
            // declared lost.
            if (output.ToResult().Outcome == RunOutcome.Canceled && await Session.TryRefreshAsync(cancellationToken))
            {
                Session.ThrowIfGone();
            }
        }
        catch (SandboxStoppedException e) when (hasStarted)
        {
            output.Interrupt(e.Outcome, e.Message);
        }
        catch (Exception e) when (options.Id is null && e is not SandboxStoppedException)
        {
            await Session.BestEffortAsync(token => CancelCommandAsync(start.Id, token));
            throw;
        }

        return output.ToResult();
    }

    /// <summary>Kills a command and its child processes. Does nothing if it is not running.</summary>
    /// <param name="id">The command's <see cref="CommandOptions.Id"/>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the node has canceled the command.</returns>
    public virtual Task CancelCommandAsync(string id, CancellationToken cancellationToken = default) =>
        Session.OnNodeAsync(() => SendAsync(new() { CancelCommand = id }, default, cancellationToken), cancellationToken);

    /// <summary>Connects to a TCP port in the sandbox, from any host. The sandbox is not idle until you dispose the connection.</summary>
    /// <param name="port">The port, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on an established connection.</param>
    /// <returns>The connection. It survives elections, but not a restart of a node on its path.</returns>
    public virtual async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        TaskConnection? connection = null;
        await Session.OnRunningTaskAsync(
            async () => connection = await Client.Tasks.ConnectAsync(TaskId, port, cancellationToken),
            cancellationToken
        );
        return new ActiveConnection(connection!, KeepAlive());
    }

    /// <summary>Reads the output of the sandbox's main program.</summary>
    /// <param name="options">Which lines to read, and whether to follow. Default: all lines so far.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>The lines, oldest first.</returns>
    public virtual IAsyncEnumerable<LogMessage> ReadLogsAsync(
        LogSubscriptionOptions? options = null,
        CancellationToken cancellationToken = default
    ) => Client.Logs.ReadAsync(new LogSelector { TaskIds = { TaskId } }, options, cancellationToken);

    /// <summary>Measures CPU and memory use, which takes a few seconds.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The current usage.</returns>
    public virtual async Task<TaskUsage> GetUsageAsync(CancellationToken cancellationToken = default)
    {
        const int MaxReports = 5;
        int reports = 0;
        await WaitUntilReadyAsync(cancellationToken);
        await foreach (UsageReport report in Client.Tasks.ReadUsageAsync(new() { TaskIds = { TaskId } }, cancellationToken))
        {
            if (report.Tasks.Count > 0)
            {
                return report.Tasks[0];
            }

            if (++reports == MaxReports)
            {
                break;
            }
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, $"the node of sandbox '{Id}' did not report its usage");
    }

    /// <summary>Suspends the idle timeout while you use the sandbox in some other way. The maximum lifetime still applies.</summary>
    /// <returns>An object to dispose when you are done.</returns>
    public virtual IDisposable KeepAlive() => Renewer.Acquire();

    /// <summary>Extends the maximum lifetime. It is never shortened.</summary>
    /// <param name="lifetime">The minimum remaining lifetime, from now. At most 30 days.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    public virtual async Task ExtendAsync(TimeSpan lifetime, CancellationToken cancellationToken = default)
    {
        await Session.RenewAsync(SandboxBuilder.CheckDuration(lifetime).ToDuration(), cancellationToken);
        Session.ThrowIfGone();
    }

    /// <summary>Kills the sandbox, deletes its files and frees its ID. Does nothing if it is already gone.</summary>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>A task that completes when the removal is committed. The node cleans up in the background.</returns>
    public virtual Task RemoveAsync(CancellationToken cancellationToken = default) => Session.RemoveAsync(cancellationToken);

    private CommandStart CreateCommand(IReadOnlyList<string> command, CommandOptions options)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Input.Length, TaskSettings.MaxInputBytes);
        if (
            options.Id is ""
            || options.Environment.Keys.Any(static name => name.Length == 0 || name.Contains('=', StringComparison.Ordinal))
        )
        {
            throw new ArgumentException(
                "The ID and environment variable names must not be empty, and names must not contain '='.",
                nameof(options)
            );
        }

        return new CommandStart
        {
            Id = options.Id ?? SystemIdGenerator.Instance.NewId(),
            Program = new ExecStart
            {
                TaskId = TaskId,
                Command = { command },
                Env = { options.Environment.Select(static variable => $"{variable.Key}={variable.Value}") },
                Dir = options.Directory ?? "",
                User = options.User ?? "",
            },
            Timeout = SandboxBuilder.CheckDuration(options.Timeout).ToDuration(),
            MaxOutputBytes = SandboxBuilder.CheckMaxOutput(options.MaxOutputBytes),
            InputHash = ByteString.CopyFrom(SHA256.HashData(options.Input.Span)),
        };
    }

    private async Task SendAsync(TaskRequest request, ReadOnlyMemory<byte> input, CancellationToken cancellationToken)
    {
        request.TaskId = TaskId;
        await using TaskChannel channel = await Session.Calls.OpenAsync(request, cancellationToken);
        while (await channel.ReadAsync(cancellationToken) is { Accepted: true })
        {
            await channel.SendInputAsync(input, cancellationToken);
        }
    }

    private sealed class ActiveConnection(TaskConnection inner, IDisposable use) : TaskConnection
    {
        public override Task CompleteWritesAsync(CancellationToken cancellationToken = default) =>
            inner.CompleteWritesAsync(cancellationToken);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            inner.WriteAsync(buffer, cancellationToken);

        // Unlike Dispose, this waits for written bytes to reach the node.
        public override async ValueTask DisposeAsync()
        {
            await inner.DisposeAsync();
            await base.DisposeAsync();
        }

        protected override void Dispose(bool disposing)
        {
            use.Dispose();
            inner.Dispose();
            base.Dispose(disposing);
        }
    }
}
