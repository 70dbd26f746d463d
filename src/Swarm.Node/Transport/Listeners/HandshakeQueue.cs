// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace Swarm.Hosting;

/// <summary>
/// Lets few TLS handshakes run at the same time. Handshakes need much memory, and the CPUs limit their rate anyway. A connection waits
/// until its client has sent the first bytes, and then until a slot is free. Thread-safe.
/// </summary>
/// <param name="slots">The number of handshakes at the same time.</param>
/// <param name="timeout">The time in which a client must send its first bytes.</param>
internal sealed class HandshakeQueue(int slots, TimeSpan timeout, TimeProvider time)
{
    /// <summary>
    /// The time after which a handshake gives its slot to the next one, even if it is not finished. So clients that stop in the middle of a
    /// handshake cannot occupy the queue.
    /// </summary>
    public static readonly TimeSpan SlotTime = TimeSpan.FromMilliseconds(50);

    private readonly Channel<int> _free = CreateSlots(slots);

    /// <summary>Waits for the turn of a connection.</summary>
    /// <returns>The slot. Dispose it after the handshake.</returns>
    /// <exception cref="OperationCanceledException">The client sent nothing in time, or the connection is closed.</exception>
    public async Task<IDisposable> EnterAsync(ConnectionContext connection)
    {
        using (var silence = new CancellationTokenSource(timeout, time))
        using (var ended = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, connection.ConnectionClosed))
        {
            ReadResult read = await connection.Transport.Input.ReadAsync(ended.Token);
            connection.Transport.Input.AdvanceTo(read.Buffer.Start);
        }

        int number = await _free.Reader.ReadAsync(connection.ConnectionClosed);
        return new Slot(number, _free.Writer, time);
    }

    private static Channel<int> CreateSlots(int count)
    {
        var channel = Channel.CreateUnbounded<int>();
        for (int i = 0; i < count; i++)
        {
            channel.Writer.TryWrite(i);
        }

        return channel;
    }

    private sealed class Slot : IDisposable
    {
        private readonly ITimer _timer;
        private readonly int _number;
        private ChannelWriter<int>? _free;

        public Slot(int number, ChannelWriter<int> free, TimeProvider time)
        {
            _number = number;
            _free = free;
            _timer = time.CreateTimer(static s => ((Slot)s!).Release(), this, SlotTime, Timeout.InfiniteTimeSpan);
        }

        public void Dispose()
        {
            _timer.Dispose();
            Release();
        }

        private void Release() => Interlocked.Exchange(ref _free, null)?.TryWrite(_number);
    }
}
