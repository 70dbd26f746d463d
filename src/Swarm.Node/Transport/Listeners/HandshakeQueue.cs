// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;

namespace Swarm.Hosting;

/// <summary>
/// Limits concurrent TLS handshakes, which are memory-intensive and CPU-bound anyway. A connection queues for a slot only after its client
/// has sent the first bytes. Thread-safe.
/// </summary>
/// <param name="slots">The maximum number of concurrent handshakes.</param>
/// <param name="timeout">How long to wait for a client's first bytes.</param>
internal sealed class HandshakeQueue(int slots, TimeSpan timeout, TimeProvider time)
{
    /// <summary>The maximum time a handshake holds its slot, finished or not, so that stalled clients cannot block the queue.</summary>
    public static readonly TimeSpan SlotTime = TimeSpan.FromMilliseconds(50);

    private readonly Channel<int> _free = CreateSlots(slots);

    /// <summary>Waits for a handshake slot.</summary>
    /// <returns>The slot. Dispose it after the handshake.</returns>
    /// <exception cref="OperationCanceledException">The client sent nothing before the timeout, or the connection was closed.</exception>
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
