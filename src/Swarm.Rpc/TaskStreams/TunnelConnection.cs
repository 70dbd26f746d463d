// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The client's end of a TCP tunnel. Like a socket, it keeps delivering written bytes for a while after it is disposed.</summary>
internal sealed class TunnelConnection(TaskChannel channel, bool ownsChannel) : TaskConnection
{
    private static readonly TimeSpan MaxDisposeWait = TimeSpan.FromSeconds(2);

    private ReadOnlyMemory<byte> _chunk;
    private bool _isAtEnd;
    private bool _areWritesComplete;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (_chunk.IsEmpty && !_isAtEnd)
        {
            await TranslateAsync(FillAsync(cancellationToken));
        }

        int count = Math.Min(buffer.Length, _chunk.Length);
        _chunk[..count].CopyTo(buffer);
        _chunk = _chunk[count..];
        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_areWritesComplete)
        {
            throw new IOException("Cannot write to the connection after CompleteWritesAsync.");
        }

        await TranslateAsync(channel.SendDataAsync(buffer, cancellationToken));
    }

    public override async Task CompleteWritesAsync(CancellationToken cancellationToken = default)
    {
        if (!_areWritesComplete)
        {
            await TranslateAsync(channel.SendAsync(new TaskFrame { End = true }, cancellationToken));
            _areWritesComplete = true;
        }
    }

    // The caller may be about to dispose its client or exit, which would drop the bytes that are still on their way.
    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (ownsChannel)
        {
            await channel.WaitUntilClosedAsync(MaxDisposeWait);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (ownsChannel)
        {
            channel.Linger();
        }

        base.Dispose(disposing);
    }

    private static async Task TranslateAsync(Task operation)
    {
        try
        {
            await operation;
        }
        catch (SwarmException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private async Task FillAsync(CancellationToken cancellationToken)
    {
        TaskFrame? frame = await channel.ReadUntilEndAsync(TaskFrame.FrameOneofCase.Data, cancellationToken);
        _isAtEnd = frame is null;
        _chunk = frame?.Data.Memory ?? ReadOnlyMemory<byte>.Empty;
    }
}
