// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>
/// A fake container's main program, or a command in it, as seen by the delegate passed to <c>UseFakeImage</c>. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and the delegate may still use its token after a kill.
public sealed class FakeProcess
#pragma warning restore CA1001
{
    internal const int KilledExitCode = 137;

    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<int, Func<TaskConnection, Task>> _listeners = [];
    private readonly Mailbox _mailbox;
    private readonly long _started;
    private bool _hasAwaited;

    internal FakeProcess(
        FakeContainer container,
        IReadOnlyList<string> command,
        IEnumerable<string> variables,
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        bool hasOpenInput
    )
    {
        var environment = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (string variable in variables)
        {
            if (variable.Split('=', 2) is [string name, string value])
            {
                environment[name] = value;
            }
        }

        Container = container;
        Command = command;
        Environment = environment;
        Input = input.ToArray();
        Control = new FakeControl(this, input, hasOpenInput);
        Output = new FakeOutput(Time, maxOutputBytes);
        _mailbox = container.Engine.Mailboxes.Create("fake-process");
        _started = Time.GetTimestamp();
    }

    /// <summary>Gets the program and its arguments. Empty if the container runs its image's default command.</summary>
    public IReadOnlyList<string> Command { get; }

    /// <summary>Gets the environment variables.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; }

    /// <summary>Gets the standard input that the process was started with. For open input, use <see cref="ReadInputAsync"/>.</summary>
    public ReadOnlyMemory<byte> Input { get; }

    /// <summary>Gets <see cref="Input"/> decoded as UTF-8.</summary>
    public string InputText => Encoding.UTF8.GetString(Input.Span);

    /// <summary>Gets the container's files by absolute path. Its processes share them, and directories are implied.</summary>
    /// <remarks>Files below the mount point of a named volume belong to that volume, and outlive the container.</remarks>
    public IDictionary<string, byte[]> Files => Container.FileSystem.Contents;

    /// <summary>Gets the test's clock, for delays.</summary>
    public TimeProvider Time => Container.Engine.Time;

    /// <summary>Gets a token that is canceled when the process exits or is killed. Any later output and exit code are ignored.</summary>
    public CancellationToken Stopping => _stopping.Token;

    internal FakeContainer Container { get; }

    internal string Id { get; init; } = "main";

    internal FakeControl Control { get; }

    internal FakeOutput Output { get; }

    internal FakeExit? Exit { get; private set; }

    /// <summary>Waits for more standard input.</summary>
    /// <returns>The next bytes, or none once the input is closed or the process is killed.</returns>
    public Task<ReadOnlyMemory<byte>> ReadInputAsync() => Control.ReadAsync();

    /// <summary>Handles a signal. Without a handler, any signal ends the process with 128 plus the signal's number.</summary>
    /// <param name="signal">A name such as <c>SIGINT</c>. SIGKILL can't be handled. Ctrl+C in a terminal raises SIGINT.</param>
    /// <param name="handler">Called for each such signal.</param>
    public void OnSignal(string signal, Action handler) =>
        Control.Handlers[Core.Internal.Signals.GetNumber(signal) ?? throw new ArgumentException("Unknown signal.", nameof(signal))] =
            handler;

    /// <summary>Writes text to standard output, as UTF-8 and without adding a line break.</summary>
    public void Write(string text) => Write(Encoding.UTF8.GetBytes(text));

    /// <summary>Writes bytes to standard output.</summary>
    public void Write(ReadOnlySpan<byte> bytes) => Output.Append(LogStream.Stdout, bytes);

    /// <summary>Writes text to standard error, as UTF-8 and without adding a line break.</summary>
    public void WriteError(string text) => WriteError(Encoding.UTF8.GetBytes(text));

    /// <summary>Writes bytes to standard error.</summary>
    public void WriteError(ReadOnlySpan<byte> bytes) => Output.Append(LogStream.Stderr, bytes);

    /// <summary>
    /// Accepts connections from <c>ConnectAsync</c> and readiness checks until the process exits. No real port is opened. Call
    /// this before the delegate's first <c>await</c>, and no connection can arrive too early.
    /// </summary>
    /// <param name="port">The port, from 1 to 65,535. A process can listen on each port once.</param>
    /// <param name="serve">Serves one connection, which is closed afterward. An exception is written to standard error.</param>
    public void Listen(int port, Func<TaskConnection, Task> serve)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        ArgumentNullException.ThrowIfNull(serve);
        Container.Monitor.Change(() => _listeners.Add(port, serve));
    }

    /// <summary>Keeps the process running until it is killed, as a sandbox's main program must.</summary>
    /// <returns>The exit code for the delegate to return.</returns>
    public async Task<int> RunUntilKilledAsync() => (await WaitAsync(CancellationToken.None)).Code;

    /// <summary>Kills the process as if it had exceeded its memory limit.</summary>
    /// <returns>The exit code for the delegate to return.</returns>
    public int RunOutOfMemory()
    {
        Stop(KilledExitCode, isOutOfMemory: true);
        return KilledExitCode;
    }

    internal void Start(Func<FakeProcess, Task<int>> program) =>
        _mailbox.Post(async () =>
        {
            try
            {
                Task<int> running = program(this);
                Container.Monitor.Change(() => _hasAwaited = true);
                Stop(await running);
            }
            catch (Exception e)
            {
                Report(e);
                Stop(1);
            }
        });

    internal void Stop(int code, bool isOutOfMemory = false)
    {
        Container.Monitor.Change(() =>
        {
            Exit ??= new FakeExit(code, isOutOfMemory, Time.GetElapsedTime(_started));
            Output.Complete(isLost: Exit.Code == TaskExitException.UnknownExitCode);
        });
        _stopping.Cancel();
    }

    internal async Task<FakeExit> WaitAsync(CancellationToken cancellationToken)
    {
        await Container.Monitor.WaitAsync(() => Exit is not null, cancellationToken);
        return Exit!;
    }

    internal async Task<TaskConnection?> TryConnectAsync(int port, CancellationToken cancellationToken)
    {
        // The delegate starts on another thread. Tests can't wait for its Listen calls, and a readiness check that missed one would wait
        // for a fake clock that nobody is advancing.
        await Container.Monitor.WaitAsync(() => _hasAwaited || _listeners.ContainsKey(port) || Exit is not null, cancellationToken);
        if (Container.Monitor.Read(() => Exit is null ? _listeners.GetValueOrDefault(port) : null) is not { } serve)
        {
            return null;
        }

        var client = new FakeTaskConnection();
        _mailbox.Post(async () =>
        {
            using TaskConnection server = client.Peer;
            using CancellationTokenRegistration closeOnExit = Stopping.Register(server.Dispose);
            try
            {
                await serve(server);
            }
            catch (Exception e)
            {
                Report(e);
            }
        });
        return client;
    }

    private void Report(Exception error)
    {
        if (Exit is null)
        {
            WriteError($"{error}\n");
        }
    }
}

internal sealed record FakeExit(int Code, bool IsOutOfMemory, TimeSpan RunTime);
