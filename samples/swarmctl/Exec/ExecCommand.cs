// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Runtime.InteropServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The <c>swarmctl task exec</c> command, whose flags match <c>docker exec</c>.</summary>
internal static class ExecCommand
{
    private const int BufferBytes = 32 * 1024;
    private static readonly TimeSpan SizeInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Creates the command.</summary>
    /// <param name="cli">The CLI context.</param>
    public static Command Build(Cli cli)
    {
        Argument<string> id = new(ObjectNames.RunningTask + " ID")
        {
            Description = "Task ID (at least 4 characters), task name such as web.2, or a service to use its first running task",
        };
        Argument<string[]> program = ExecArguments.Create();
        Option<bool> interactive = new("--interactive", "-i") { Description = "Keep standard input open" };
        Option<bool> tty = new("--tty", "-t") { Description = "Allocate a pseudo-TTY" };
        Option<string[]> env = Flag.Texts("--env", "Set environment variables", "NAME=VALUE").WithAlias("-e");
        Option<string?> directory = Flag.Text("--workdir", "Working directory for the command", "path").WithAlias("-w");
        Option<string?> user = Flag.Text("--user", "User name or UID, with an optional :group", "user").WithAlias("-u");
        const string Description = "Execute a command in a running task on any node. Example: swarmctl task exec -it ID sh";
        return cli.CreateCommandWithExitCode("exec", Description, [id, program, interactive, tty, env, directory, user], async run =>
        {
            StandardStreams streams = cli.OpenStreams();
            bool hasTerminal = run.Get(tty);
            Cli.Require(!hasTerminal || streams.HasTerminal, "standard input is not a terminal. Omit --tty (-t)");
            ClusterTask task = await FindTaskAsync(run, run.Get(id));
            var options = new ExecOptions
            {
                Terminal = hasTerminal ? GetTerminalSize() : null,
                Environment = run.Get(env) ?? [],
                Directory = run.Get(directory) ?? "",
                User = run.Get(user) ?? "",
            };
            await using TaskExec exec = await run.Client.Tasks.ExecAsync(task.Id, run.Get(program), options, run.Cancellation);
            return await ConnectAsync(run, exec, streams, run.Get(interactive), hasTerminal);
        });
    }

    // A name takes precedence over an ID prefix.
    internal static async Task<ClusterTask> FindTaskAsync(Invocation run, string reference)
    {
        string[] parts = reference.Split('.', 2);
        IReadOnlyList<Service> services = await run.Client.Services.ListAsync(new() { Names = { parts[0] } }, run.Cancellation);
        ulong slot = 0;
        if (services is not [var service] || (parts.Length > 1 && !ulong.TryParse(parts[1], out slot)))
        {
            return await run.Client.Tasks.ResolveAsync(reference, run.Cancellation);
        }

        IReadOnlyList<ClusterTask> tasks = await run.Client.Tasks.ListAsync(new() { ServiceIds = { service.Id } }, run.Cancellation);
        return tasks
            .Where(t =>
                t.ObservedState() == TaskState.Running && t.DesiredState <= TaskState.Complete && (parts.Length == 1 || t.Slot == slot)
            )
            .OrderBy(static t => t.Slot)
            .ThenBy(static t => t.Id, StringComparer.Ordinal)
            .FirstOrDefault()
            ?? throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{reference} has no running task. Run \"swarmctl service why {parts[0]}\" to find out why"
            );
    }

    private static async Task<int> ConnectAsync(
        Invocation run,
        TaskExec exec,
        StandardStreams streams,
        bool isInteractive,
        bool hasTerminal
    )
    {
        CancellationToken cancellationToken = run.Cancellation;
        // Without -i, input isn't forwarded, so skip raw mode to let Ctrl-C interrupt swarmctl.
        using RawMode? raw = hasTerminal && isInteractive ? RawMode.Enter() : null;
        using IDisposable? resized = hasTerminal ? WatchSize(size => exec.ResizeAsync(size, cancellationToken)) : null;
        if (isInteractive)
        {
            // Not awaited: a terminal read can't be canceled and may block until the process exits.
            _ = CopyInputAsync(streams.Input, exec, cancellationToken);
        }
        else if (!hasTerminal)
        {
            await exec.CloseInputAsync(cancellationToken);
        }

        await foreach (ExecChunk output in exec.ReadOutputAsync(cancellationToken))
        {
            Stream to = output.Stream == LogStream.Stderr ? streams.Error : streams.Output;
            await to.WriteAsync(output.Data, cancellationToken);
            await to.FlushAsync(cancellationToken);
            run.ThrowIfOutputClosed();
        }

        return exec.ExitCode ?? App.Failure;
    }

    private static IDisposable WatchSize(Action<TerminalSize> resize)
    {
        if (!OperatingSystem.IsWindows())
        {
            return PosixSignalRegistration.Create(PosixSignal.SIGWINCH, _ => resize(GetTerminalSize()));
        }

        // Windows has no SIGWINCH, so poll for size changes.
        TerminalSize last = GetTerminalSize();
        void Check(object? state)
        {
            TerminalSize size = GetTerminalSize();
            if (!size.Equals(Interlocked.Exchange(ref last, size)))
            {
                resize(size);
            }
        }

        return TimeProvider.System.CreateTimer(Check, null, SizeInterval, SizeInterval);
    }

    private static async Task CopyInputAsync(Stream input, TaskExec exec, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[BufferBytes];
        try
        {
            while (await input.ReadAsync(buffer, cancellationToken) is > 0 and int count)
            {
                await exec.WriteInputAsync(buffer.AsMemory(0, count), cancellationToken);
            }

            await exec.CloseInputAsync(cancellationToken);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or SwarmException)
        {
            // The remote process exited, or the user canceled the command.
        }
    }

    private static TerminalSize GetTerminalSize()
    {
        try
        {
            return new TerminalSize { Rows = (uint)Console.WindowHeight, Columns = (uint)Console.WindowWidth };
        }
        catch (IOException)
        {
            // Output is redirected and the input terminal's size isn't available, so use a default.
            return new TerminalSize { Rows = 24, Columns = 80 };
        }
    }
}
