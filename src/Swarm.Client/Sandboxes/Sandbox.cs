// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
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
    private const int MaxCommandLineLength = 256;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected Sandbox() { }

    internal Sandbox(SwarmClient client, SandboxSession session)
    {
        Client = client;
        Session = session;
        Files = new SandboxFiles(client, session);
    }

    /// <summary>Gets the ID that your application chose.</summary>
    public virtual string Id => Info.Id;

    /// <summary>Gets the ID of the underlying task, for use with <see cref="SwarmClient.Tasks"/>. It changes with each resume.</summary>
    public virtual string TaskId => SandboxSession.GetCurrentTaskId(Info);

    /// <summary>Gets how many times the sandbox has started. If it has increased, all earlier processes are gone.</summary>
    /// <remarks>Every command, file call and connection updates it, as does <see cref="RefreshAsync"/>.</remarks>
    public virtual int Generation => Info.Generation;

    /// <summary>Gets whether it was created with <c>SuspendWhenIdle</c>.</summary>
    public virtual bool CanSuspend => Info.CanSuspend;

    /// <summary>Gets the last known state. <see cref="RefreshAsync"/> updates it.</summary>
    public virtual SandboxState State => (SandboxState)Info.State;

    /// <summary>Gets the explanation for any state other than <see cref="SandboxState.Running"/>.</summary>
    public virtual string Message => Info.Message;

    /// <summary>Gets why it stopped, or null if it hasn't.</summary>
    public virtual RunOutcome? Outcome => (RunOutcome?)Info.Exit?.Outcome;

    /// <summary>Gets the main program's exit code, or null if it has none.</summary>
    public virtual int? ExitCode => Info.Exit is { ExitCode: >= 0 } exit ? exit.ExitCode : null;

    /// <summary>Gets the ID of its node, or an empty string until it is placed.</summary>
    public virtual string NodeId => Info.NodeId;

    /// <summary>Gets the container image or process executable.</summary>
    public virtual string Program => Info.Image;

    /// <summary>Gets the pool that it was claimed from, or null.</summary>
    public virtual string? Pool => Info.Pool.Length > 0 ? Info.Pool : null;

    /// <summary>Gets whether this is a run, which only <see cref="SandboxListOptions.IncludeRuns"/> and a lookup by ID return.</summary>
    public virtual bool IsRun => Info.IsRun;

    /// <summary>Gets the labels.</summary>
    public virtual IReadOnlyDictionary<string, string> Labels => Info.Labels.AsReadOnly();

    /// <summary>Gets when it was created or claimed.</summary>
    public virtual DateTimeOffset CreatedAt => Info.CreatedAt.ToDateTimeOffset();

    /// <summary>Gets when it will be removed, as last known. Null for an unfinished run, or a workspace without a lifetime.</summary>
    /// <remarks>While a workspace is suspended, this also accounts for <c>ExpireWhenIdle</c>.</remarks>
    public virtual DateTimeOffset? ExpiresAt => Info.ExpiresAt?.ToDateTimeOffset();

    /// <summary>Gets how long it may be unused before it is suspended or removed, or null if there is no limit.</summary>
    public virtual TimeSpan? IdleTimeout => Info.IdleTimeout?.ToTimeSpan();

    /// <summary>Gets its files.</summary>
    public virtual SandboxFiles Files => field ?? throw TestDoubles.NotOverridden();

    private SandboxInfo Info => Session.Info;

    private SwarmClient Client => field ?? throw TestDoubles.NotOverridden();

    internal SandboxSession Session => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Describes a container with no network, no capabilities, no new privileges, and memory and process limits.</summary>
    /// <param name="image">The image, which is pulled if the node does not have it.</param>
    /// <returns>A builder.</returns>
    public static ContainerSandboxBuilder Image(string image) => WorkloadBuilder.ForImage(new ContainerSandboxBuilder(), image);

    /// <summary>Describes a process on a node with the process executor. A process is not a security boundary.</summary>
    /// <param name="program">A path, or a name to look up in the node's <c>PATH</c>.</param>
    /// <param name="arguments">Its arguments. No shell is involved.</param>
    /// <returns>A builder.</returns>
    public static SandboxBuilder Process(string program, params string[] arguments) =>
        WorkloadBuilder.ForProcess(new SandboxBuilder(), program, arguments);

    /// <summary>Updates <see cref="State"/> and the other properties.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the properties are up to date.</returns>
    public virtual Task RefreshAsync(CancellationToken cancellationToken = default) => Session.RefreshAsync(0, cancellationToken);

    /// <summary>Waits until the sandbox is running and has passed its readiness check. Resumes it if it is suspended.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when the sandbox is ready.</returns>
    public virtual async Task WaitUntilReadyAsync(CancellationToken cancellationToken = default)
    {
        await RefreshAsync(cancellationToken);
        await Session.WaitUntilReadyAsync(cancellationToken);
    }

    /// <summary>Kills the sandbox's processes and frees its memory and CPU, but keeps its files. The next use resumes it.</summary>
    /// <remarks>
    /// It also waits for the automatic snapshot and its copy. If only the copy fails, <see cref="Protection"/> says why. Unlike an idle
    /// suspension, this interrupts other callers' commands. They end as Canceled, or as NodeLost if the sandbox crashed instead. The main
    /// program's log is discarded.
    /// </remarks>
    /// <param name="cancellationToken">Cancels the wait. The sandbox may still be suspended.</param>
    /// <returns>A task that completes when the sandbox has stopped. Another caller may have resumed it by then.</returns>
    /// <exception cref="SwarmException">
    /// It was created without <c>SuspendWhenIdle</c> (FailedPrecondition), or its node is down (Unavailable). Or it is suspended and intact,
    /// but its snapshot failed (FailedPrecondition, with the reason <c>snapshot-failed</c>).
    /// </exception>
    public virtual Task SuspendAsync(CancellationToken cancellationToken = default) => Session.SuspendAsync(cancellationToken);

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

    /// <summary>Starts a command at most once, and returns while it runs. Its standard input stays open until you close it.</summary>
    /// <param name="command">The program and its arguments. No shell is involved.</param>
    /// <param name="options">The ID, a terminal and other options.</param>
    /// <param name="cancellationToken">Cancels the call. A command without an ID is then killed.</param>
    /// <exception cref="SwarmException">The program can't be started (FailedPrecondition).</exception>
    /// <remarks>A command keeps its sandbox from being idle only while someone is waiting for it or reading its output.</remarks>
    public virtual async Task<SandboxCommand> StartAsync(
        IReadOnlyList<string> command,
        StartCommandOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        options ??= new StartCommandOptions();
        CommandStart start = CreateCommand(command, options);
        start.OpenInput = true;
        start.Program.TerminalSize = options.Terminal is { } size ? SandboxCommand.ToSize(size, nameof(options)) : null;
        return await UseCommandAsync(start, options, default, ConfirmAsync, cancellationToken);

        async Task<SandboxCommand> ConfirmAsync(TaskChannel channel)
        {
            try
            {
                switch (await channel.ReadAsync(cancellationToken))
                {
                    case { Exit: { } exit }:
                        throw new SwarmException(SwarmErrorCode.FailedPrecondition, exit.Message);
                    case { Command: { } finished }:
                        return new SandboxCommand(Session, finished, start.MaxOutputBytes);
                }
            }
            catch (SwarmException e) when (SandboxSession.IsInterruption(e))
            {
                // The node has already confirmed the command.
            }

            string line = UntrustedText.Truncate(string.Join(' ', command), MaxCommandLineLength);
            return new SandboxCommand(
                Session,
                new CommandStatus
                {
                    Id = start.Id,
                    CommandLine = line,
                    MaxOutputBytes = start.MaxOutputBytes,
                },
                start.MaxOutputBytes
            );
        }
    }

    /// <summary>Lists the running commands, and up to 256 that have finished.</summary>
    public virtual async Task<IReadOnlyList<SandboxCommand>> ListCommandsAsync(CancellationToken cancellationToken = default)
    {
        const int maxCommands = 1000;
        var commands = new List<SandboxCommand>();
        await Session.WaitForNodeAsync(progress: null, cancellationToken);
        await Session.OnNodeAsync(ListAsync, cancellationToken);
        return commands;

        async Task ListAsync()
        {
            commands.Clear();
            await using TaskChannel channel = await Session.OpenAsync(new TaskRequest { ListCommands = true }, cancellationToken);
            while (commands.Count < maxCommands && (await channel.ReadAsync(cancellationToken))?.Command is { } status)
            {
                commands.Add(new SandboxCommand(Session, status, WorkloadBuilder.DefaultMaxOutput));
            }
        }
    }

    /// <summary>Finds a command that any host has started, so that you can reattach to it.</summary>
    /// <returns>The command, or null if there is none or its result was discarded.</returns>
    public virtual async Task<SandboxCommand?> FindCommandAsync(string id, CancellationToken cancellationToken = default) =>
        (await ListCommandsAsync(cancellationToken)).FirstOrDefault(command => command.Id == id);

    /// <summary>Gets the sandbox's IP address on each overlay network that it has joined, by network name.</summary>
    /// <remarks>
    /// The result is complete once the sandbox is ready, and omits the engine's <c>bridge</c> network. Most sandboxes have no network.
    /// <see cref="ConnectAsync"/> doesn't need one.
    /// </remarks>
    public virtual async Task<IReadOnlyDictionary<string, IPAddress>> GetAddressesAsync(CancellationToken cancellationToken = default) =>
        (await Client.Tasks.GetAsync(TaskId, cancellationToken))
            .Networks.Where(static attachment => attachment.Addresses.Count > 0)
            .ToDictionary(
                static attachment => attachment.Network.Spec.Annotations.Name,
                static attachment => IPAddress.Parse(attachment.Addresses[0].Split('/')[0])
            );

    /// <summary>Connects to a TCP port in the sandbox, from any host. The sandbox is not idle until you dispose the connection.</summary>
    /// <param name="port">The port, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on an established connection.</param>
    /// <returns>The connection. It survives elections, but not a restart of a node on its path.</returns>
    public virtual async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken = default)
    {
        TaskConnection? connection = null;
        await Session.OnRunningTaskAsync(
            async taskId => connection = await Client.Tasks.ConnectAsync(taskId, port, cancellationToken),
            cancellationToken
        );
        return new ActiveConnection(connection!, KeepAlive());
    }

    /// <summary>Reads the output of the sandbox's main program. A container keeps the latest 1 MiB.</summary>
    /// <param name="follow">Whether to keep waiting for new lines.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>The lines, oldest first.</returns>
    public virtual IAsyncEnumerable<SandboxLogLine> ReadLogsAsync(bool follow = false, CancellationToken cancellationToken = default) =>
        Client
            .Logs.ReadAsync(new LogSelector { TaskIds = { TaskId } }, new LogSubscriptionOptions { Follow = follow }, cancellationToken)
            .Select(static line => new SandboxLogLine(
                line.Timestamp?.ToDateTimeOffset() ?? default,
                line.Stream == LogStream.Stderr,
                line.Data.ToStringUtf8()
            ));

    /// <summary>Measures CPU and memory use, which takes a few seconds.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The current usage.</returns>
    public virtual async Task<SandboxUsage> GetUsageAsync(CancellationToken cancellationToken = default)
    {
        const int MaxReports = 5;
        int reports = 0;
        await WaitUntilReadyAsync(cancellationToken);
        await foreach (UsageReport report in Client.Tasks.ReadUsageAsync(new() { TaskIds = { TaskId } }, cancellationToken))
        {
            if (report.Tasks.Count > 0)
            {
                TaskUsage usage = report.Tasks[0];
                return new SandboxUsage(usage.NanoCpus / 1e9, usage.CpuTime?.ToTimeSpan() ?? default, usage.MemoryBytes);
            }

            if (++reports == MaxReports)
            {
                break;
            }
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, $"the node of sandbox '{Id}' did not report its usage");
    }

    /// <summary>Counts as use until you dispose the result. A lifetime that you chose still applies.</summary>
    /// <remarks>This doesn't resume a suspended sandbox.</remarks>
    /// <returns>An object to dispose when you are done.</returns>
    public virtual IDisposable KeepAlive() => Session.KeepAlive();

    /// <summary>Extends the maximum lifetime. It is never shortened.</summary>
    /// <remarks>A workspace without a lifetime never expires, and this does not change that.</remarks>
    /// <param name="lifetime">The minimum remaining lifetime, from now. At most 30 days.</param>
    /// <param name="cancellationToken">Cancels the call. The change may still be committed.</param>
    /// <returns>A task that completes when the change is committed.</returns>
    public virtual async Task ExtendAsync(TimeSpan lifetime, CancellationToken cancellationToken = default)
    {
        await Session.RenewAsync(WorkloadBuilder.CheckDuration(lifetime).ToDuration(), cancellationToken);
        Session.ThrowIfGone();
    }

    /// <summary>Kills the sandbox, deletes its files and frees its ID. Does nothing if it is already gone.</summary>
    /// <remarks>If its node is down, the node deletes the files when it returns.</remarks>
    /// <param name="cancellationToken">Cancels the call. The removal may still be committed.</param>
    /// <returns>A task that completes when the removal is committed. The node cleans up in the background.</returns>
    public virtual Task RemoveAsync(CancellationToken cancellationToken = default) => Session.RemoveAsync(cancellationToken);

    internal static IEnumerable<string> ToVariables(IDictionary<string, string> environment) =>
        environment.Keys.Any(static name => name.Length == 0 || name.Contains('=', StringComparison.Ordinal))
            ? throw new ArgumentException("Environment variable names must not be empty or contain '='.", nameof(environment))
            : environment.Select(static variable => $"{variable.Key}={variable.Value}");

    private CommandStart CreateCommand(IReadOnlyList<string> command, CommandSettings options)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (command.Any(static argument => argument is null))
        {
            throw new ArgumentException("The program and its arguments must not be null.", nameof(command));
        }

        return new CommandStart
        {
            Id = options.Id is ""
                ? throw new ArgumentException("The ID must not be empty.", nameof(options))
                : options.Id ?? IIdGenerator.Default.NewId(),
            Program = new ExecStart
            {
                TaskId = Session.OriginalTaskId,
                Command = { command },
                Env = { Info.Variables, ToVariables(options.Environment) },
                Dir = options.Directory ?? "",
                User = options.User ?? "",
            },
            Timeout = WorkloadBuilder.CheckDuration(options.Timeout).ToDuration(),
            MaxOutputBytes = WorkloadBuilder.CheckMaxOutput(options.MaxOutputBytes),
        };
    }

    private Task<RunResult> ExecCoreAsync(
        IReadOnlyList<string> command,
        CommandOptions? given,
        Activity? span,
        CancellationToken cancellationToken
    )
    {
        span?.SetTag(SandboxTelemetry.TaskIdTag, TaskId);
        CommandOptions options = given ?? new CommandOptions();
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Input.Length, TaskSettings.MaxInputBytes);
        CommandStart start = CreateCommand(command, options);
        start.InputHash = options.Input.IsEmpty ? ByteString.Empty : ByteString.CopyFrom(SHA256.HashData(options.Input.Span));
        start.Follow = true;
        return UseCommandAsync(start, options, options.Input, ReadAsync, cancellationToken);

        Task<RunResult> ReadAsync(TaskChannel channel) =>
            new OutputReader(Session, start.Id, start.MaxOutputBytes) { Channel = channel }.ReadResultAsync(
                options.StandardOutput,
                options.StandardError,
                cancellationToken
            );
    }

    // Starts a command, and passes on its stream once the node has confirmed it.
    private async Task<T> UseCommandAsync<T>(
        CommandStart start,
        CommandSettings options,
        ReadOnlyMemory<byte> input,
        Func<TaskChannel, Task<T>> use,
        CancellationToken cancellationToken
    )
    {
        using IDisposable activity = KeepAlive();
        TaskChannel? channel = null;
        bool wasSent = false;
        try
        {
            await Session.OnRunningTaskAsync(SendAsync, cancellationToken);
            return await use(channel!);
        }
        catch (Exception e) when (options.Id is null && e is not SandboxStoppedException && wasSent)
        {
            // Nobody else knows this command's ID.
            await Session.BestEffortAsync(token => Session.CancelCommandAsync(start.Id, token));
            throw;
        }
        finally
        {
            channel?.Abort();
        }

        async Task SendAsync(string taskId)
        {
            channel?.Abort();
            wasSent = true;
            channel = await Session.OpenAsync(new TaskRequest { TaskId = taskId, StartCommand = start }, cancellationToken);
            while (await channel.ReadAsync(cancellationToken) is { Accepted: true })
            {
                await channel.SendInputAsync(input, cancellationToken);
            }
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
