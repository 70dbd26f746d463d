// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>An exec session in a running task.</summary>
/// <param name="pid">The process ID, which is also its session ID.</param>
/// <param name="streams">The process's standard streams.</param>
/// <param name="hasTerminal">True if the process has a terminal.</param>
/// <param name="services">The executor's shared services.</param>
internal sealed class ProcessExec(int pid, ExecStreams streams, bool hasTerminal, RunServices services) : ITaskExec
{
    private const byte EndOfInput = 4;

    private static readonly TimeSpan HangUpTime = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan KillInterval = TimeSpan.FromMilliseconds(20);

    public Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
        streams.WriteAsync(data, cancellationToken);

    public Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        if (hasTerminal)
        {
            return streams.WriteAsync(new byte[] { EndOfInput }, cancellationToken);
        }

        streams.CloseInput();
        return Task.CompletedTask;
    }

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        if (hasTerminal)
        {
            streams.Resize((ushort)size.Rows, (ushort)size.Columns);
        }

        return Task.CompletedTask;
    }

    public Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default) => streams.ReadAsync(cancellationToken);

    public Task<int> WaitAsync(CancellationToken cancellationToken = default) => streams.Exit.WaitAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        if (!streams.Exit.IsCompleted)
        {
            await StopAsync();
        }

        streams.Close();
    }

    // Stops the whole session. If the process exits on its own instead, its background processes keep running as part of the task.
    private async Task StopAsync()
    {
        const int hangUp = 1;
        Signal(hangUp);
        try
        {
            await streams.Exit.WaitAsync(HangUpTime, services.Time);
        }
        catch (TimeoutException)
        {
            // The process ignored SIGHUP.
        }

        long start = services.Time.GetTimestamp();
        while (Signal(StopSignal.Kill) && services.Time.GetElapsedTime(start) < services.Options.KillTimeout)
        {
            await Task.Delay(KillInterval, services.Time);
        }
    }

    // Returns false if the session has no processes left. A session ID is not reused while the session has members.
    private bool Signal(int signal)
    {
        List<ProcessEntry> processes = [.. ProcessTable.ReadAll().Where(entry => entry.Session == pid && !entry.IsDead)];
        foreach (ProcessEntry process in processes)
        {
            _ = ProcessTable.Signal(process, signal);
        }

        return processes.Count > 0;
    }
}
