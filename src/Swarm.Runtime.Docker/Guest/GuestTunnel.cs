// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>A TCP connection that a guest relays.</summary>
internal sealed class GuestTunnel(GuestChannel channel) : TaskConnection
{
    private ReadOnlyMemory<byte> _unread;
    private bool _hasEnded;

    public static Task<TaskConnection> OpenAsync(GuestConnection guest, int port, CancellationToken cancellationToken) =>
        OpenAsync(guest.Open(Operation.Connect, new Writer().Add(port)), 2 * GuestConnection.AnswerTimeout, cancellationToken);

    /// <summary>Waits for a program to connect to the proxy port.</summary>
    public static async Task<TaskConnection> AcceptAsync(GuestConnection guest, CancellationToken cancellationToken)
    {
        // A guest could answer these requests without ever reading them.
        await guest.WaitForRoomAsync(cancellationToken);
        return await OpenAsync(guest.Open(Operation.Accept), Timeout.InfiniteTimeSpan, cancellationToken);
    }

    /// <summary>Discards input until the guest has delivered everything and closed its socket.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        try
        {
            while (await channel.ReadAsync(cancellationToken) is not null) { }
        }
        catch (SwarmException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static async Task<TaskConnection> OpenAsync(GuestChannel channel, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            channel.StallTimeout = timeout;
            if (await channel.ReadAsync(cancellationToken) is not { Kind: FrameKind.Accepted })
            {
                throw channel.Reject("it did not connect");
            }

            channel.StallTimeout = Timeout.InfiniteTimeSpan;
            return new GuestTunnel(channel);
        }
        catch
        {
            channel.Dispose();
            throw;
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            if (_unread.IsEmpty && !_hasEnded)
            {
                (FrameKind Kind, byte[] Payload)? frame = await channel.ReadAsync(cancellationToken);
                _hasEnded = frame?.Kind != FrameKind.Data;
                _unread = _hasEnded ? default : frame!.Value.Payload;
            }
        }
        catch (SwarmException e)
        {
            throw new IOException(e.Message, e);
        }

        int count = Math.Min(buffer.Length, _unread.Length);
        _unread[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        for (int at = 0; at < buffer.Length; at += GuestProtocol.MaxDataBytes)
        {
            await SendAsync(FrameKind.Data, buffer[at..Math.Min(at + GuestProtocol.MaxDataBytes, buffer.Length)], cancellationToken);
        }
    }

    public override Task CompleteWritesAsync(CancellationToken cancellationToken = default) =>
        SendAsync(FrameKind.End, default, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        channel.Dispose();
        base.Dispose(disposing);
    }

    private async Task SendAsync(FrameKind kind, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        try
        {
            await channel.SendAsync(kind, data, cancellationToken);
        }
        catch (SwarmException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
