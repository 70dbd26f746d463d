// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api.Ext;

namespace Swarm.Client;

/// <summary>A command in a sandbox. Get one from <see cref="Sandbox.StartAsync"/> or <see cref="Sandbox.ListCommandsAsync"/>.</summary>
public class SandboxCommand : ProgramHandle
{
    /// <inheritdoc cref="ProgramHandle()"/>
    protected SandboxCommand() { }

    // The status comes from the node, which must not decide how much memory the application uses.
    internal SandboxCommand(SandboxSession session, CommandStatus status, long maxResultBytes)
        : base(session, status.Id, Math.Min(status.MaxOutputBytes, Core.Internal.TaskSettings.MaxOutputBytes), status.Exit)
    {
        Status = status;
        MaxResultBytes = maxResultBytes;
    }

    /// <summary>Gets the first 256 characters of the program and its arguments, for display.</summary>
    public virtual string CommandLine => Status.CommandLine;

    /// <summary>Gets whether the command was running when this handle was created.</summary>
    public virtual bool WasRunning => Status.Exit is null;

    private CommandStatus Status => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Waits for the result, which includes the output from its first byte. Any number of callers can wait.</summary>
    /// <param name="cancellationToken">Cancels the wait. The command keeps running.</param>
    /// <exception cref="SandboxStoppedException">This handle has seen the command end, but its sandbox is now gone.</exception>
    /// <remarks>
    /// If you found or listed this command, the result holds at most 16 MiB of each stream. To get more, stream the output, or call
    /// <see cref="Sandbox.StartAsync"/> again with the same ID and options.
    /// </remarks>
    public virtual async Task<RunResult> WaitAsync(CancellationToken cancellationToken = default)
    {
        using IDisposable use = Session.KeepAlive();
        return await ReadResultAsync(null, null, cancellationToken);
    }

    /// <summary>Resizes the command's terminal. Does nothing if it has none.</summary>
    /// <param name="columns">The width, from 1 to 65,535.</param>
    /// <param name="rows">The height, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public virtual Task ResizeAsync(int columns, int rows, CancellationToken cancellationToken = default) =>
        ControlAsync(new ProgramControl { TerminalSize = ToSize((columns, rows)) }, default, cancellationToken);

    /// <summary>Kills the command and all its descendants. Its outcome becomes <see cref="RunOutcome.Canceled"/>.</summary>
    /// <returns>A task that completes when the node has accepted the request. Call <see cref="WaitAsync"/> to wait for the exit.</returns>
    public virtual Task CancelAsync(CancellationToken cancellationToken = default) => Session.CancelCommandAsync(Id, cancellationToken);

    internal static TerminalSize ToSize((int Columns, int Rows) size, [CallerArgumentExpression(nameof(size))] string? name = null) =>
        size is (> 0 and <= ushort.MaxValue, > 0 and <= ushort.MaxValue)
            ? new TerminalSize { Columns = (uint)size.Columns, Rows = (uint)size.Rows }
            : throw new ArgumentOutOfRangeException(name, size, "A terminal must have 1 to 65,535 columns and rows.");
}
