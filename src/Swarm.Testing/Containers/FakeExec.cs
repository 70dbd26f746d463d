// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>An exec session in a fake container.</summary>
internal sealed class FakeExec(FakeProcess process) : ITaskExec
{
    private const int SigHup = 1;

    private long _written;
    private int _nextChunk;

    public Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        long offset = _written;
        _written += data.Length;
        return process.Control.WriteInputAsync(writeId: 0, offset, data, cancellationToken);
    }

    public Task CloseInputAsync(CancellationToken cancellationToken = default) => process.Control.CloseInputAsync(cancellationToken);

    public Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default) =>
        process.Output.ReadChunkAsync(_nextChunk++, cancellationToken);

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default) => (await process.WaitAsync(cancellationToken)).Code;

    public async ValueTask DisposeAsync()
    {
        if (process.Exit is null)
        {
            await process.Control.SignalAsync(SigHup);
            process.Stop(FakeProcess.KilledExitCode);
        }
    }
}
