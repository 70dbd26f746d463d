// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;

namespace Swarm.Agent.Requests;

/// <summary>Reads a layer's content one buffer ahead.</summary>
internal sealed class ContentSource(DataCall call, LayerReader reader, bool countsAsProgress) : ContentStream
{
    private ReadOnlyMemory<byte> _unread;
    private Task<ReadOnlyMemory<byte>>? _next;
    private bool _isAtEnd;

    public override bool CanWrite => false;

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_unread.IsEmpty && !_isAtEnd)
        {
            _unread = await (_next ??= FillAsync(Buffer));
            _isAtEnd = _unread.Length < Buffer.Length;
            call.AddProgress(countsAsProgress ? _unread.Length : 0);
            if (!_isAtEnd)
            {
                SwapBuffers();
                _next = FillAsync(Buffer);
            }
        }

        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();

    /// <summary>Waits until the reader is idle, and frees it.</summary>
    public Task CloseAsync() => call.CloseAsync(reader);

    private Task<ReadOnlyMemory<byte>> FillAsync(byte[] buffer) =>
        call.InvokeAsync<ReadOnlyMemory<byte>>(() => buffer.AsMemory(0, reader.Read(buffer)));
}
