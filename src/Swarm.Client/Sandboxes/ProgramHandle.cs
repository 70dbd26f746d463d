// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
/// <summary>A run or a command that has been started. It keeps running if you drop the handle. Thread-safe.</summary>
/// <remarks>Calls wait through elections and node restarts. Once the program has exited, writes and signals do nothing.</remarks>
public abstract class ProgramHandle
{
    private readonly string _commandId = "";
    private readonly long _maxOutputBytes;
    private readonly Lock _gate = new();
    private RunOutcome? _seenOutcome;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected ProgramHandle() { }

    private protected ProgramHandle(SandboxSession session, string commandId, long maxOutputBytes, TaskExit? exit = null)
    {
        _seenOutcome = (RunOutcome?)exit?.Outcome;
        Session = session;
        _commandId = commandId;
        _maxOutputBytes = maxOutputBytes;
    }

    /// <summary>Gets the ID, with which any host can find the program again.</summary>
    public virtual string Id => _commandId.Length > 0 ? _commandId : Session.Info.Id;

    /// <inheritdoc cref="OutputReader.MaxResultBytes"/>
    private protected long MaxResultBytes { get; init; } = long.MaxValue;

    private protected SandboxSession Session => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Streams the output from its first byte, up to the output limit. It ends when the program exits.</summary>
    /// <param name="cancellationToken">Stops reading. The program keeps running.</param>
    /// <returns>The chunks. The order is kept within each of the two streams, but not between them.</returns>
    /// <exception cref="SandboxStoppedException">The run or sandbox failed to start, expired, was removed or was lost.</exception>
    /// <exception cref="SwarmException">
    /// A stream has reached the output limit, which doesn't stop the program (ResourceExhausted). Or the command failed to start or was
    /// lost, or the node could not capture all of the output (FailedPrecondition).
    /// </exception>
    public virtual async IAsyncEnumerable<OutputChunk> ReadOutputAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        using IDisposable use = Session.KeepAlive();
        OutputReader reader = CreateReader();
        await foreach (OutputChunk chunk in reader.ReadChunksAsync(cancellationToken))
        {
            yield return chunk;
        }

        Remember(reader.FinalOutcome);
    }

    /// <summary>Writes text to standard input or the terminal, as UTF-8 and without adding a line break.</summary>
    /// <exception cref="ArgumentException">The text has a lone surrogate. Don't split a pair between two writes.</exception>
    /// <exception cref="SwarmException">The input is closed (FailedPrecondition).</exception>
    public virtual Task WriteInputAsync(string text, CancellationToken cancellationToken = default) =>
        WriteInputAsync(LoneSurrogates.ToUtf8(text), cancellationToken);

    /// <summary>Writes to standard input or the terminal, exactly once. Waits while the program is not reading.</summary>
    /// <exception cref="SwarmException">The input is closed (FailedPrecondition).</exception>
    public virtual Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        long id =
            BitConverter.ToInt64(System.Security.Cryptography.SHA256.HashData(Encoding.UTF8.GetBytes(IIdGenerator.Default.NewId()))) | 1;
        return ControlAsync(new ProgramControl { WriteId = id }, data, cancellationToken);
    }

    /// <summary>Closes standard input. With a terminal, this sends Ctrl+D, which ends input only at the start of a line.</summary>
    public virtual Task CloseInputAsync(CancellationToken cancellationToken = default) =>
        ControlAsync(new ProgramControl { CloseInput = true }, default, cancellationToken);

    /// <summary>Sends a signal to the program's process group, at most once. Only containers support this.</summary>
    /// <remarks>
    /// The signal goes to the program itself, not to a terminal's foreground job. To interrupt that job, write <c>"\x03"</c> (Ctrl+C).
    /// </remarks>
    /// <param name="signal">A Linux signal, such as <c>SIGINT</c>, <c>TERM</c> or <c>10</c>.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="SwarmException">The connection was lost, so the signal may or may not have been sent (Unavailable).</exception>
    public virtual async Task SignalAsync(string signal, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(signal);
        int number = Signals.GetNumber(signal)
            ?? throw new ArgumentException($"'{signal}' is not a signal. Use a name such as SIGINT.", nameof(signal));
        await Session.WaitForNodeAsync(progress: null, cancellationToken);
        await SendAsync(new ProgramControl { Signal = number }, default, cancellationToken);
    }

    /// <summary>Reads the result. Throws instead of reporting a result that is gone as the outcome of a program that has ended.</summary>
    private protected async Task<RunResult> ReadResultAsync(Stream? outputCopy, Stream? errorCopy, CancellationToken cancellationToken)
    {
        bool isRun = _commandId.Length == 0;
        bool hasEnded = isRun && Session.Info.Exit is { } exit && exit.Outcome != TaskExit.Types.Outcome.Canceled;
        OutputReader reader = CreateReader();
        RunResult result = await reader.ReadResultAsync(outputCopy, errorCopy, cancellationToken);
        bool isRemoved = reader.Interruption?.InnerException is SwarmException { Code: SwarmErrorCode.NotFound };
        RunOutcome? seen = Remember(isRemoved ? null : result.Outcome);
        if (isRemoved ? seen is null && !hasEnded : seen == result.Outcome)
        {
            return result;
        }

        throw !isRun && reader.Interruption is { } stopped
            ? stopped
            : new SwarmException(
                SwarmErrorCode.NotFound,
                $"{(isRun ? "run" : "command")} '{Id}' has ended, but its result was removed, has expired or was lost with its node"
            );
    }

    private protected async Task ControlAsync(ProgramControl control, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        using IDisposable use = Session.KeepAlive();
        await Session.WaitForNodeAsync(progress: null, cancellationToken);
        await Session.OnNodeAsync(() => SendAsync(control, data, cancellationToken), cancellationToken);
    }

    private OutputReader CreateReader() => new(Session, _commandId, _maxOutputBytes) { MaxResultBytes = MaxResultBytes };

    // Returns the first outcome that this handle has seen.
    private RunOutcome? Remember(RunOutcome? outcome)
    {
        lock (_gate)
        {
            return _seenOutcome ??= outcome;
        }
    }

    private async Task SendAsync(ProgramControl control, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        control.CommandId = _commandId;
        await using TaskChannel channel = await Session.OpenAsync(new TaskRequest { Control = control }, cancellationToken);
        if (control.WriteId != 0)
        {
            await channel.SendInputAsync(data, cancellationToken);
        }

        await channel.ReadAsync(cancellationToken);
    }
}
